// Reads docs/TUTORIAL.md as a list of steps: what the reader types, and what the page says that they will see.

export type Step =
  | { readonly kind: 'run'; readonly terminal: number; readonly command: string }
  | { readonly kind: 'interrupt'; readonly terminal: number }
  | { readonly kind: 'output'; readonly terminal: number; readonly lines: readonly string[] }
  | { readonly kind: 'finding'; readonly title: string; readonly evidence: string }
  | { readonly kind: 'all-is-well' }

const TOKEN = new RegExp(
  [
    '^```(?<language>sh|text)\\n(?<block>[^`]*)\\n```$',
    '^> \\*\\*(?<title>.+)\\*\\*\\n>\\n> (?<evidence>.+)$',
    'Ctrl-C\\s+in\\s+terminals?\\s+(?<interrupted>\\d(?:(?:,|\\s+and)\\s+\\d)*)',
    '[Tt]erminal\\s+(?<terminal>\\d)',
    '"All is well"'
  ].join('|'),
  'gm'
)

/** A code block belongs to the terminal that the text has named last. A quotation is a finding of the diagnosis. */
export function stepsOf(page: string): Step[] {
  const steps: Step[] = []
  let terminal = 0
  for (const { groups = {} } of page.matchAll(TOKEN)) {
    const { language, block = '', title, evidence = '', interrupted, terminal: named } = groups
    const lines = block.split('\n').filter(line => line !== '')
    if (named !== undefined) terminal = Number(named)
    else if (language === 'sh') for (const command of lines) steps.push({ kind: 'run', terminal, command })
    else if (language === 'text') steps.push({ kind: 'output', terminal, lines })
    else if (title !== undefined) steps.push({ kind: 'finding', title, evidence })
    else if (interrupted === undefined) steps.push({ kind: 'all-is-well' })
    else for (const [each] of interrupted.matchAll(/\d/g)) steps.push({ kind: 'interrupt', terminal: Number(each) })
  }
  return steps
}

/** Matches a line that the page shows. Numbers and column widths may differ, and `…` stands for any text. */
export function patternOf(line: string): RegExp {
  const escaped = line.trim().replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
  const source = escaped.replaceAll(/\d+/g, String.raw`\d+`).replaceAll(/ +/g, ' +')
  return new RegExp(source.replaceAll('…', '.*'))
}
