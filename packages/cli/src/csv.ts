// Parses rows of CSV files as spreadsheets save them (RFC 4180), with any separator.

/**
 * The unquoted columns of one row; null while a quoted column continues on the next line. Spaces before a quote are
 * ignored.
 */
export function splitRow(row: string, separator: string): string[] | null {
  const columns: string[] = []
  for (let at = 0; ; at += separator.length) {
    const quotedMatch = /^ *"((?:[^"]|"")*)("?)/.exec(row.slice(at))
    if (quotedMatch === null) {
      const end = endOfColumn(row, separator, at)
      columns.push(row.slice(at, end))
      at = end
    } else {
      const [matchedText, content = '', quote] = quotedMatch
      if (quote === '') return null
      const end = endOfColumn(row, separator, at + matchedText.length)
      columns.push(content.replaceAll('""', '"') + row.slice(at + matchedText.length, end).trimEnd())
      at = end
    }
    if (at >= row.length) return columns
  }
}

function endOfColumn(row: string, separator: string, from: number): number {
  const end = row.indexOf(separator, from)
  return end === -1 ? row.length : end
}

/** Drops trailing empty columns, keeping at least `countMin`. */
export function dropEmptyEnd(columns: readonly string[], countMin: number): readonly string[] {
  const last = columns.findLastIndex(column => column.trim() !== '')
  return columns.slice(0, Math.max(last + 1, countMin))
}

/** The separator declared by Excel's first line, such as `sep=;`. */
export function declaredSeparator(line: string): string | null {
  return /^sep=(.)$/i.exec(line.trim())?.[1] ?? null
}

const SEPARATORS = [',', ';', '\t']

/** The common separators that split `row` into an accepted number of columns. */
export function separatorsFor(row: string, acceptsCount: (columnCount: number) => boolean): string[] {
  return SEPARATORS.filter(separator => acceptsCount(dropEmptyEnd(splitRow(row, separator) ?? [], 1).length))
}
