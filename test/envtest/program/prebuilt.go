// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"

	"golang.org/x/net/http/httpproxy"
)

// envPrebuilt names the environment variable that says where programs to download
// are: an http or https address, or the absolute path of a folder. Empty means the
// address of the last published release, if there is one; "off" means nowhere.
const envPrebuilt = "WHERRY_PREBUILT"

// checksums is the file beside the programs that lists their SHA-256 checksums,
// in the format of sha256sum.
const checksums = "checksums.txt"

// gzipMagic is how each gzip file begins.
const gzipMagic = "\x1f\x8b"

// errNotGzip is returned for an answer that cannot be a program. Some hosts, such as GitLab,
// answer an unknown path with a sign-in page and the status OK.
var errNotGzip = errors.New("is not a gzip file; it may be a sign-in page")

// errChecksum is returned for a program that is not what the list of checksums
// says.
var errChecksum = errors.New("wrong checksum")

// errNotListed is returned for a list of checksums that has only other platforms.
var errNotListed = errors.New("does not list " + thisBinary)

// thisBinary is the name of the file to download for this machine.
var thisBinary = prebuiltName(runtime.GOOS, runtime.GOARCH)

// prebuiltName is the name of the file to download for a kind of machine.
func prebuiltName(goos, goarch string) string {
	return executable("apiserver-"+goos+"-"+goarch, goos) + ".gz"
}

// prebuilt is a folder with programs, somewhere else.
type prebuilt struct {
	// address is the folder's URL or path, for messages; url is its URL for client.
	address, url string
	client       *http.Client
}

// newTransport returns the transport for downloads. It avoids the process's default resolver and
// proxy, with which operatortest.Main keeps tests from other machines.
func newTransport() *http.Transport {
	proxyFor := httpproxy.FromEnvironment().ProxyFunc()
	return &http.Transport{
		Proxy:       func(request *http.Request) (*url.URL, error) { return proxyFor(request.URL) },
		DialContext: (&net.Dialer{Resolver: &net.Resolver{}}).DialContext,

		ForceAttemptHTTP2: true,
		DisableKeepAlives: true, // a connection that is kept open would be a leaked goroutine to some tests
	}
}

// openPrebuilt returns the directory that a value of envPrebuilt names.
func openPrebuilt(place string) (*prebuilt, error) {
	if strings.HasPrefix(place, "https://") || strings.HasPrefix(place, "http://") {
		// The parser's error would quote the password.
		if u, err := url.Parse(place); err != nil || strings.Contains(u.RawQuery+u.Fragment, "@") {
			return nil, fmt.Errorf("%s=%s is not an address: correct it, and write special characters of a password with %%", envPrebuilt, redact(place))
		}
		url := strings.TrimSuffix(place, "/")
		return &prebuilt{address: redact(url), url: url, client: &http.Client{Transport: newTransport()}}, nil
	}
	if !filepath.IsAbs(place) {
		return nil, fmt.Errorf("%s=%s is neither an http or https address nor an absolute path: correct it, or set it to off to have the API server program built", envPrebuilt, redact(place))
	}
	client := &http.Client{Transport: http.NewFileTransportFS(os.DirFS(place))}
	return &prebuilt{address: filepath.Clean(place), url: "file://", client: client}, nil
}

// sub returns a subdirectory.
func (p *prebuilt) sub(name string) *prebuilt {
	return &prebuilt{address: p.address + "/" + name, url: p.url + "/" + name, client: p.client}
}

// credentials matches a user and a password, also in a malformed address.
var credentials = regexp.MustCompile(`(?s)^(\w+://)?.*@`)

// redact returns an address for messages. The user is hidden too: it can be a token.
func redact(address string) string { return credentials.ReplaceAllString(address, "${1}xxxxx@") }

// checksum is the SHA-256 checksum that a binary must have, and the file that says so.
type checksum struct{ value, listedIn string }

// installListed is install with the checksum that the directory itself lists.
func (p *prebuilt) installListed(ctx context.Context, target string, progress io.Writer) error {
	list, err := p.read(ctx, checksums, progress)
	if err != nil {
		return err
	}

	want := checksum{value: findChecksum(string(list), thisBinary), listedIn: checksums + " beside it"}
	if want.value == "" {
		return fmt.Errorf("%s/%s %w", p.address, checksums, errNotListed)
	}
	return p.install(ctx, want, target, progress)
}

// install writes the program for this machine to target if its checksum is right.
func (p *prebuilt) install(ctx context.Context, want checksum, target string, progress io.Writer) error {
	fmt.Fprintf(progress, "downloading the API server program from %s\n", p.address)
	packed, err := p.read(ctx, thisBinary, progress)
	if err != nil {
		return err
	}

	if !bytes.HasPrefix(packed, []byte(gzipMagic)) {
		return fmt.Errorf("%s/%s %w", p.address, thisBinary, errNotGzip)
	}
	sum := sha256.Sum256(packed)
	if got := hex.EncodeToString(sum[:]); got != want.value {
		return fmt.Errorf("%w: %s/%s has %s, and %s says %s; it is not used: put the right files there, or set %s=off to have the program built",
			errChecksum, p.address, thisBinary, got, want.listedIn, want.value, envPrebuilt)
	}
	return unpack(packed, target)
}

// findChecksum returns the checksum of a file in a list as sha256sum writes it, or
// "" if the file is not listed.
func findChecksum(list, name string) string {
	for line := range strings.Lines(list) {
		// A star before the name says that the file was read as binary.
		if f := strings.Fields(line); len(f) == 2 && strings.TrimPrefix(f[1], "*") == name {
			return strings.ToLower(f[0])
		}
	}
	return ""
}

// unpack writes what is compressed in packed to target, a program.
func unpack(packed []byte, target string) error {
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	out, err := os.OpenFile(target, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, unpacked)
	return errors.Join(err, out.Close())
}

// readOnce returns a file of the folder. It fails if watchSilence gives up.
func (p *prebuilt) readOnce(ctx context.Context, name string, progress io.Writer) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	activities := make(chan activity)
	var watcher sync.WaitGroup
	watcher.Go(func() { cancel(watchSilence(ctx, activities, progress)) })
	defer watcher.Wait()
	defer cancel(nil)

	content, err := p.get(ctx, name, func(a activity) {
		select {
		case activities <- a:
		case <-ctx.Done():
		}
	})
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", p.address, name, err)
	}
	return content, nil
}

// get sends one request for a file of the folder.
func (p *prebuilt) get(ctx context.Context, name string, report func(activity)) ([]byte, error) {
	req, err := http.NewRequestWithContext(traceConnections(ctx, report), http.MethodGet, p.url+"/"+name, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept-Encoding", "identity") // the checksum is that of the file as it is stored
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, errors.Unwrap(err) // the rest of it is the address again
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, statusError(resp.StatusCode)
	}

	report(activity{connected: true}) // the header has arrived
	return io.ReadAll(reportingReader{Reader: resp.Body, report: report})
}
