// `npm run map [-- FOLDER]`: prints the purpose of each folder and file, from the file headers.
import path from 'node:path'
import { FOLDERS } from './folders.ts'
import { readSources, type SourceFile } from './source.ts'

const DECLARATION = /^(export )?(abstract |async )?(function|class|const|let)\b/m

/** The comment that a file begins with, on one line; null where there is none. */
export function headerOf(text: string): string | null {
  const begin = text.replace(/^#!.*\n/, '')
  const lines = /^(?:\/\/(?!\/).*\n)+/.exec(begin)?.[0].replaceAll(/^\/\/ ?/gm, '')
  const block = /^\/\*\*?([^]*?)\*\//.exec(begin)?.[1]?.replaceAll(/^\s*\* ?/gm, '')
  const header = (lines ?? block ?? '').replaceAll(/\s+/g, ' ').trim()
  return header === '' ? null : header
}

/** The map omits tests, declarations, and index files that only re-export. */
export function isMapped({ path: file, text }: Pick<SourceFile, 'path' | 'text'>): boolean {
  if (/\.(test|d)\.ts$/.test(file)) return false
  return !file.endsWith('/index.ts') || DECLARATION.test(text)
}

/** Lists the files whose path starts with `from`, grouped by folder. */
function formatMap(sources: readonly SourceFile[], from = ''): string {
  const folders = Map.groupBy(sources.filter(isMapped), source => path.posix.dirname(source.path))
  const lines: string[] = []
  for (const [folder, files] of [...folders].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    const shown = files.filter(({ path: file }) => file.startsWith(from))
    if (shown.length === 0) continue
    const width = Math.max(...shown.map(({ path: file }) => path.posix.basename(file).length))
    lines.push('', `${folder}/  ${FOLDERS[folder] ?? ''}`.trimEnd())
    for (const { path: file, text } of shown) {
      lines.push(`  ${path.posix.basename(file).padEnd(width)}  ${firstSentence(headerOf(text) ?? '')}`.trimEnd())
    }
  }
  return `${lines.join('\n').trim()}\n`
}

function firstSentence(text: string): string {
  return /^.*?[.!?](?= [A-Z`'"])/.exec(text)?.[0] ?? text
}

if (import.meta.main) {
  // Ignores EPIPE, as in `npm run map | head`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
  })
  const [from = ''] = process.argv.slice(2)
  process.stdout.write(formatMap(readSources(path.join(import.meta.dirname, '..')), from.replace(/^\.\//, '')))
}
