// Decides what `npm run test:long …` and `npm run bench …` print and which script they run.
import type { Catalog, Script } from './script-catalog.ts'

export interface Selection {
  /** Printed before the script runs. */
  readonly text?: string
  readonly isUsageError?: boolean
  readonly run?: { readonly file: string; readonly args: readonly string[] }
}

const isHelp = (word: string): boolean => word === '--help' || word === '-h'

export function select(command: string, catalog: Catalog, words: readonly string[]): Selection {
  const [first] = words
  const hasName = first !== undefined && !first.startsWith('-')
  const script = catalog.scripts.find(({ name }) => name === (hasName ? first : catalog.fallback))
  const rest = (hasName ? words.slice(1) : words).map(word => (isHelp(word) ? '--help' : word))
  const list = listOf(command, catalog)
  if (script === undefined) {
    if (!hasName && words.every(isHelp)) return { text: list }
    return { text: `${hasName ? `unknown name '${first}'` : 'missing NAME'}\n${list}`, isUsageError: true }
  }
  const run = { file: script.file, args: [...script.args, ...rest] }
  if (!rest.includes('--help')) return { run }
  return { text: `${hasName ? titleOf(script) : list}\n`, run }
}

function titleOf({ name, summary, args }: Script): string {
  return `${name}: ${summary}${args.length === 0 ? '' : ` (implies ${args.join(' ')})`}`
}

function listOf(command: string, { scripts, fallback }: Catalog): string {
  const width = Math.max(...scripts.map(({ name }) => name.length))
  return [
    `usage: npm run ${command} ${fallback === undefined ? 'NAME' : '[NAME]'} -- [options]`,
    '',
    ...scripts.map(
      ({ name, summary }) => `  ${name.padEnd(width)}  ${summary}${name === fallback ? ' (default)' : ''}`
    ),
    '',
    `\`npm run ${command} NAME -- --help\` lists the options.`
  ].join('\n')
}
