#!/bin/sh
# Prints the coverage of each package in a Go coverage profile.
set -eu
profile=$1

# After the header, each line describes a block of code: PACKAGE/FILE:RANGE STATEMENTS RUNS
# A joined profile lists a block several times, but the block counts only once.
awk '
	NR > 1 && $2 > 0 {
		block = $1
		statements = $2
		runs = $3
		package = block
		sub("/[^/]*$", "", package)

		if (!seen[block]++)
			total[package] += statements
		if (runs > 0 && !ran[block]++)
			covered[package] += statements
	}
	END {
		for (package in total)
			printf "\t%s\t\tcoverage: %.1f%% of statements\n", package, 100 * covered[package] / total[package]
	}
' "$profile" | sort
