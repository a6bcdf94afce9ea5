// Parses rows of CSV files as spreadsheets save them (RFC 4180), with any separator.

/**
 * The unquoted columns of one row; null while a quoted column continues on the next line. Spaces before a quote are
 * ignored. If text follows the closing quote, as in `"Hi" she said`, the quotes are data.
 */
export function splitRow(row: string, separator: string): string[] | null {
  const columns: string[] = []
  for (let position = 0; ; position += separator.length) {
    const quotedMatch = /^ *"((?:[^"]|"")*)("?)/.exec(row.slice(position))
    if (quotedMatch === null) {
      const end = endOfColumn(row, separator, position)
      columns.push(row.slice(position, end))
      position = end
    } else {
      const [matchedText, content = '', quote] = quotedMatch
      if (quote === '') return null
      const end = endOfColumn(row, separator, position + matchedText.length)
      const isQuoted = /^[ \t\r]*$/.test(row.slice(position + matchedText.length, end))
      columns.push(isQuoted ? content.replaceAll('""', '"') : row.slice(position, end))
      position = end
    }
    if (position >= row.length) return columns
  }
}

function endOfColumn(row: string, separator: string, from: number): number {
  const end = row.indexOf(separator, from)
  return end === -1 ? row.length : end
}

/** Drops trailing empty columns, keeping at least `countMin`. */
export function trimEmptyColumns(columns: readonly string[], countMin: number): readonly string[] {
  const last = columns.findLastIndex(column => column.trim() !== '')
  return columns.slice(0, Math.max(last + 1, countMin))
}

/** The separator declared by Excel's first line, such as `sep=;`. */
export function declaredSeparator(line: string): string | null {
  return /^sep=(.)$/i.exec(line.trim())?.[1] ?? null
}

const SEPARATORS = [',', ';', '\t']

/**
 * The common separators that split `row` into an accepted number of columns. The row may end inside a quoted column.
 * Trailing empty columns do not count, except the second: `alice,` is a key and an empty value.
 */
export function separatorsFor(row: string, acceptsCount: (columnCount: number) => boolean): string[] {
  return SEPARATORS.filter(separator => {
    const columns = splitRow(row, separator) ?? splitRow(`${row}"`, separator) ?? []
    return acceptsCount(trimEmptyColumns(columns, 2).length)
  })
}
