// Finds new exports of a workspace that are not public, not imported from outside it, and replace no deprecated name.
import fs from 'node:fs'
import path from 'node:path'
import { listFiles } from '../../../tools/source.ts'
import type { Declarations } from './declarations.ts'

/** The workspace entry points that the package publishes. */
const PUBLISHED_AS: Readonly<Record<string, string>> = {
  '@streambus/client/queue': 'streambus/queue',
  '@streambus/embedded': 'streambus',
  '@streambus/testkit': 'streambus/testkit'
}

/** `newLines` are lines of the surface that promises.txt does not list yet. */
export function unneededExports(root: string, newLines: readonly string[], { exports }: Declarations): string[] {
  const candidates = newLines.flatMap(line => {
    const [kind, entry = '', name = ''] = line.split(' ')
    const published = exports[PUBLISHED_AS[entry] ?? ''] ?? {}
    return kind !== 'export' || `.${name}` in published || `type ${name}` in published ? [] : [{ entry, name }]
  })
  if (candidates.length === 0) return []
  const sources = ['packages', 'bench', 'dashboards', 'tests', 'tools']
    .flatMap(folder => listFiles(root, folder))
    .filter(file => /\.(ts|m?js)$/.test(file))
    .map(file => ({ file, text: fs.readFileSync(path.join(root, file), 'utf8') }))
  return candidates.flatMap(({ entry, name }) => {
    const home = `packages/${entry.split('/')[1]}/`
    const aliases = sources.find(({ file }) => file === `${home}src/deprecated.ts`)
    if (aliases?.text.includes(` ${name} as `)) return []
    if (sources.some(({ file, text }) => !file.startsWith(home) && imports(text, entry, name))) return []
    return `${entry} exports ${name}, which is not public and not imported outside ${home}. Remove it from the index.`
  })
}

/** With a dynamic or namespace import, any use of the name in the file counts. */
function imports(text: string, entry: string, name: string): boolean {
  const isWholeModule = new RegExp(`(import\\(|\\* as \\w+ from )'${entry}'`).test(text)
  return new RegExp(`\\b${name}\\b${isWholeModule ? '' : `[^{}]*\\} from '${entry}'`}`).test(text)
}
