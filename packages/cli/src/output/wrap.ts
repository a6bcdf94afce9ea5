// Wraps text and help between words to fit the width of a terminal.

/** Lines of at most `width` characters, broken between words, or within one that is longer. */
export function wrapText(text: string, width: number): string[] {
  if (text.length <= width) return [text]
  const lines: string[] = []
  let line = ''
  for (const word of text.split(' ')) {
    const extendedLine = line === '' ? word : `${line} ${word}`
    if (extendedLine.length <= width) {
      line = extendedLine
      continue
    }
    if (line !== '') lines.push(line)
    line = word
    while (line.length > width) {
      lines.push(line.slice(0, width))
      line = line.slice(width)
    }
  }
  return line === '' ? lines : [...lines, line]
}

/** Matches an example in a help text: a command, two or more spaces, and its description. */
const EXAMPLE = /^( {2}\S.*?) {2,}(\S.*)$/

/** Fits a help text to `columns`: rewraps wide paragraphs, and moves the descriptions of examples below them. */
export function fitHelp(text: string, columns: number): string {
  const end = /\n*$/.exec(text)?.[0] ?? ''
  const paragraphs = text
    .slice(0, text.length - end.length)
    .split('\n\n')
    .map(paragraph => {
      const lines = paragraph.split('\n')
      if (lines.every(line => line.length <= columns)) return paragraph
      if (lines.every(line => !line.startsWith(' '))) return wrapText(lines.join(' '), columns).join('\n')
      return lines.flatMap(line => fitLine(line, columns)).join('\n')
    })
  return `${paragraphs.join('\n\n')}${end}`
}

function fitLine(line: string, columns: number): string[] {
  const [, command, description] = EXAMPLE.exec(line) ?? []
  if (line.length <= columns || command === undefined || description === undefined) return [line]
  return [command, ...wrapText(description, columns - 6).map(part => `      ${part}`)]
}
