// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	// shellBlock captures the language and the content of a fenced shell block.
	shellBlock = regexp.MustCompile("(?ms)^ *```(sh|bash|zsh|shell|console)\\b[^\n]*\n(.*?)^ *```")
	// promptedLine captures a command after a "$ " prompt, with its continuation lines.
	promptedLine = regexp.MustCompile(`(?m)^ *\$ ((?:.*[\\|]\n)*.*\n)`)
	// templateAction matches an action of text/template, which readers never see.
	templateAction = regexp.MustCompile(`\{\{.*?\}\}`)
	// quotedText matches an escaped character, a text in quotes, or a quoted here-document.
	quotedText = regexp.MustCompile(`(?s)\\.|<<'[A-Z]+'.*?\n *[A-Z]+\n|'[^']*'|"(?:\\.|[^"\\])*"`)
)

// zshRules match what an interactive zsh with its default options reads differently from a script.
// The comment after each pattern is an example of what it rejects.
var zshRules = []struct {
	pattern        *regexp.Regexp
	inDoubleQuotes bool // the rule also applies inside double quotes
	advice         string
}{
	{
		pattern: regexp.MustCompile(`(^|[\s;])#`), // make run # a remark
		advice:  "# starts no comment: move the remark into the text",
	},
	{
		pattern: regexp.MustCompile(`[^$][*?]|\[[^\s\[]`), // curl host/readyz?verbose
		advice:  "a pattern that matches no file is an error: quote *, ? and [",
	},
	{
		pattern: regexp.MustCompile(`\s=\S`), // [ a == b ]
		advice:  "a word that begins with = names a command: quote it",
	},
	{
		pattern: regexp.MustCompile(`\bmake\s.*=~`), // make DIR=~/a
		advice:  "~ after = is not expanded in an argument: write $HOME",
	},
	{
		pattern:        regexp.MustCompile(`[^$]![^\s=(]`), // echo "a!b"
		inDoubleQuotes: true,
		advice:         "! recalls an earlier command: put it in single quotes",
	},
	{
		pattern:        regexp.MustCompile(`\$\w+(\[|:[aAcehlPqQrstu])`), // $IMAGE:latest
		inDoubleQuotes: true,
		advice:         "[ or : after a variable changes its value: write ${NAME}",
	},
}

// zshFindings returns the advice of each rule that the commands break.
func zshFindings(commands string) (found []string) {
	for _, rule := range zshRules {
		// Blank out the text that quoting protects from this rule.
		active := quotedText.ReplaceAllStringFunc(commands, func(quoted string) string {
			if rule.inDoubleQuotes && quoted[0] == '"' {
				return quoted
			}
			return "''"
		})
		if rule.pattern.MatchString(active) {
			found = append(found, rule.advice)
		}
	}
	return found
}

// pastedFrom returns what a reader pastes: each shell block, and each command of a console block.
func pastedFrom(page string) (pasted []string) {
	for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
		language, content := block[1], block[2]
		if language != "console" {
			pasted = append(pasted, content)
			continue
		}
		for _, line := range promptedLine.FindAllStringSubmatch(content, -1) {
			pasted = append(pasted, line[1])
		}
	}
	return pasted
}

// Commands in the manual and in templates must work when pasted into zsh, the default shell of
// macOS.
func TestShellBlocksWorkInZsh(t *testing.T) {
	for _, ext := range []string{".md", ".txtar", ".txt"} {
		seen := 0
		for path, text := range readAll(t, ext) {
			if strings.Contains(path, "testdata") {
				continue
			}
			if ext != ".md" {
				text = templateAction.ReplaceAllString(text, "x")
			}
			for _, commands := range pastedFrom(text) {
				seen++
				for _, advice := range zshFindings(commands) {
					t.Errorf("%s: in zsh, %s\n%s", path, advice, commands)
				}
			}
		}
		if seen == 0 {
			t.Errorf("found no shell block in the %s files", ext)
		}
	}
}

// pastedFrom returns only commands, without prompts, output or blocks in other languages.
func TestPastedFrom(t *testing.T) {
	const page = "# Title\n" +
		"```sh background\na\nb\n```\n" + // pasted as a whole
		"```yaml\n# c\n```\n" + // not a shell block
		"  ```console\n  $ d \\\n e\n  [output]\n  $ f\n  ```\n" // two commands, and output

	got := pastedFrom(page)

	if want := []string{"a\nb\n", "d \\\n e\n", "f\n"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The rules must reject a line if zsh prints something else for it than bash, and only then.
func TestZshRulesAgreeWithZsh(t *testing.T) {
	if testing.Short() {
		t.Skip("the comparison with zsh is not one of the short tests: make test-long runs it")
	}
	if _, err := exec.LookPath("zsh"); err != nil {
		t.Skip("install zsh to run this test")
	}

	for _, line := range []string{
		// Comments.
		`echo a # b`, `echo a # Wherry's tests`, `echo a#b '# c' "# d" \#`,
		// Glob patterns.
		`echo *.go`, `echo host/readyz?verbose`, `echo {.items[0]}`,
		`echo '*' "a?b" '{.items[0]}' ./... ^a $?`, `[ a = a ] && echo a`,
		// Expansion of = and ~.
		`echo =ls`, `[ a == a ] && echo a`, `echo a=b`,
		`echo make DIR=~/a`, `echo make DIR=$HOME/a ~/a`,
		// History expansion.
		`echo "a!b"`, `echo 'a!b' a!=b`, `! false && echo a`,
		// Modifiers and subscripts of variables.
		`A=B; echo $A:latest`, `A=B; echo "$A[0]"`, `A=B; echo ${A}:latest $A:v1 $A:80`,
		// Apostrophes that start no quotation.
		"cat <<'END'\n# it's [a]!b\nEND", `echo "it's" * "it's"`,
	} {
		home := t.TempDir()
		bash := runInShell(t, home, line, "bash")
		// Interactive, but without startup files, job control and the line editor.
		zsh := runInShell(t, home, line, "zsh", "-f", "-i", "+m", "+Z")
		if bash == "" {
			t.Errorf("%s: bash prints nothing, so the case compares nothing", line)
		}

		found := zshFindings(line + "\n")

		if rejected, shellsDiffer := len(found) > 0, bash != zsh; rejected != shellsDiffer {
			t.Errorf("%s: bash prints %q and zsh %q, but the rules find %q", line, bash, zsh, found)
		}
	}
}

// runInShell returns the standard output of a shell that reads a line.
func runInShell(t *testing.T, home, line, shell string, flags ...string) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, shell, flags...)
	cmd.Dir = home
	cmd.Env = []string{"HOME=" + home, "PATH=" + os.Getenv("PATH"), "PS1=", "PS2="}
	cmd.Stdin = strings.NewReader(line + "\n")
	out, _ := cmd.Output() // a failure shows in the output
	return string(out)
}
