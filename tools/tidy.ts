// Checks the house style that no linter covers, such as the length of lines, functions and files.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { headerOf, isMapped } from './map.ts'
import { listFiles, type SourceFile } from './source.ts'

const COLUMNS_MAX = 120
const FILE_LINES_MAX = 600
const TEST_FILE_LINES_MAX = 800
const FUNCTION_LINES_MAX = 70
const FILE_BYTES_MAX = 1 << 20

/** Files that may exceed the line limit, each with its own limit, which may only decrease. */
const LONG_FILES: ReadonlyMap<string, number> = new Map()

/** The same for functions, by 'path#name'. */
const LONG_FUNCTIONS: ReadonlyMap<string, number> = new Map()

/** Files that are run directly, and so need no importer. */
const ENTRY_POINT =
  /(^|\/)(index|\w+-setup|[\w-]*main)\.ts$|\.(test|config|d)\.ts$|^tools\/[\w-]+\.ts$|\/compat\/clients\//

function isTest(file: string): boolean {
  return file.includes('/test/') || file.endsWith('.test.ts')
}

/** String literals may exceed the line limit, because a message split over lines cannot be searched for. */
const LITERAL = /'[^']*'|`[^`]*`|"[^"]*"/g

export function lineViolations(source: SourceFile): string[] {
  return source.text
    .split('\n')
    .map((line, index) => ({ line, length: columnsOf(line), number: index + 1 }))
    .filter(({ line, length }) => length > COLUMNS_MAX && columnsOf(line.replace(LITERAL, '')) > COLUMNS_MAX / 2)
    .map(({ length, number }) => `${source.path}:${number} has ${length} columns; at most ${COLUMNS_MAX}`)
}

function columnsOf(line: string): number {
  return Array.from(line).length
}

export function lengthViolations(
  source: SourceFile,
  longFiles: ReadonlyMap<string, number> = LONG_FILES,
  longFunctions: ReadonlyMap<string, number> = LONG_FUNCTIONS
): string[] {
  const found: string[] = []
  const lines = source.text.split('\n').length - 1
  const linesMax = longFiles.get(source.path) ?? (isTest(source.path) ? TEST_FILE_LINES_MAX : FILE_LINES_MAX)
  if (lines > linesMax) found.push(`${source.path} has ${lines} lines; at most ${linesMax}: split it by responsibility`)
  // Tests have no function length limit, because one `describe` callback holds many tests.
  if (isTest(source.path)) return found
  for (const { name, line, lines: count } of source.functions) {
    const countMax = longFunctions.get(`${source.path}#${name}`) ?? FUNCTION_LINES_MAX
    if (count > countMax) found.push(`${source.path}:${line} ${name} has ${count} lines; at most ${countMax}`)
  }
  return found
}

export function syntaxViolations(source: SourceFile): string[] {
  return source.syntax
    .filter(({ name }) => !(name === 'default export' && /\.(config|d)\.ts$/.test(source.path)))
    .map(({ name, line }) => `${source.path}:${line} uses ${name}`)
}

const UNWANTED: readonly { readonly pattern: RegExp; readonly message: string }[] = [
  { pattern: /\b(test|it|describe|suite)\.(only|todo)\b/, message: 'remove .only and .todo: they hide tests' },
  { pattern: /@ts-(ignore|nocheck)/, message: 'fix the type error instead of suppressing it' },
  { pattern: /@ts-expect-error(?! \S)/, message: '@ts-expect-error needs a reason, and belongs in a test' },
  {
    pattern: /(oxlint|eslint)-disable(?!.* -- \S)/,
    message: "a disabled lint rule needs ' -- ' and a reason"
  },
  {
    pattern: /expect\(.*(cpuUsage|(performance|Date)\.now\(\) -).*toBeLessThan/,
    message: 'speed depends on the load of the machine: count the work, or measure it in bench/'
  },
  { pattern: /\bvi\.wait(For|Until)\b/, message: 'its default timeout is 1 s: use expect.poll' },
  { pattern: /biome-ignore/, message: 'biome-ignore is not allowed' },
  {
    pattern: /\/[/*].*\b(TODO|FIXME|XXX|HACK)\b/,
    message: 'document unfinished work as a known limit instead of a comment'
  }
]

export function unwantedText(source: SourceFile): string[] {
  const found: string[] = []
  // Skips this file and its test, which contain the unwanted patterns.
  if (/^tools\/(test\/)?tidy\./.test(source.path)) return found
  for (const [index, line] of source.text.split('\n').entries()) {
    for (const { pattern, message } of UNWANTED) {
      if (pattern.test(line)) found.push(`${source.path}:${index + 1} ${message}`)
    }
  }
  return found
}

const WIRING = /^packages\/broker\/src\/(broker\.ts$|(server|cluster|mirror)\/)/
const CONTEXT_SPREAD =
  /\.\.\.(this\.#)?(\w*[cC]ontext|options|needs|running|subsystems|monitoring|services|pass)\b(?![.(])/

/** A spread context hides what a subsystem depends on, and the compiler does not check it for excess properties. */
export function contextSpreads({ path: file, text }: Text): string[] {
  if (!WIRING.test(file)) return []
  return text
    .split('\n')
    .flatMap((line, index) =>
      CONTEXT_SPREAD.test(line) ? [`${file}:${index + 1} spreads a context: name each dependency`] : []
    )
}

/** The broker's files with a function that schedules itself, but is no periodic task. */
const SELF_SCHEDULING_FILES: ReadonlySet<string> = new Set([
  // Timers that are set again for the next deadline.
  'cluster/alter-partition-batcher.ts',
  'coordinator/runtime/deferred-responses.ts',
  'replica/replication/fetcher.ts',
  'replica/replication/push-connection.ts',
  // Polls that end with one request or with the startup.
  'cluster/command-route.ts',
  'cluster/startup-waits.ts',
  'http/diagnostics.ts',
  // The steps of one run of the replication task.
  'replica/replication/scrub.ts'
])

/** Finds a function of the broker that names itself after a call of `clock.after`: a hand-written periodic task. */
export function handWrittenTasks({ path: file, text, functions }: SourceFile): string[] {
  const name = /^packages\/broker\/src\/(.*)/.exec(file)?.[1]
  if (name === undefined || SELF_SCHEDULING_FILES.has(name)) return []
  const lines = text.split('\n')
  return functions.flatMap(each => {
    if (each.name === '(anonymous)') return []
    const body = lines.slice(each.line - 1, each.line - 1 + each.lines).join('\n')
    const schedulesItself = new RegExp(`\\.after\\([^]*(this\\.#?|[^\\w.#])${each.name}[()]`)
    return schedulesItself.test(body) ? [`${file}:${each.line} ${each.name} schedules itself: use PeriodicTasks`] : []
  })
}

const MACHINE_PATH = /(^|[^\w./-])\/(work|farm|root|home\/\w+)\/|\/tmp\/(bash_jobs|setup)\b/

/** Paths that exist on one machine only, in any text file. */
export function machinePaths(file: string, text: string): string[] {
  return text
    .split('\n')
    .map((line, index) => ({ line, number: index + 1 }))
    .filter(({ line }) => MACHINE_PATH.test(line))
    .map(({ line, number }) => `${file}:${number} contains a machine-specific path: ${line.trim().slice(0, 80)}`)
}

/** Scratch files that were committed by accident. `folders` are the allowed top-level folders. */
export function strayFiles(files: readonly string[], folders: readonly string[]): string[] {
  return files
    .filter(file => (file.includes('/') ? !folders.includes(file.split('/')[0] ?? '') : /^\.?(tmp|try)/i.test(file)))
    .map(file => `${file} is a stray file: delete it or move it`)
}

/** The files that git tracks. Empty if git is unavailable. */
export function committedFiles(root: string): string[] {
  const { status, stdout } = spawnSync('git', ['ls-files'], { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 })
  return status === 0 ? stdout.split('\n').filter(file => file !== '') : []
}

export function nameViolations(files: readonly string[]): string[] {
  return files
    .filter(file => file.endsWith('.ts') && !/^[a-z0-9]+([-.][a-z0-9]+)*\.ts$/.test(path.posix.basename(file)))
    .map(file => `${file} is not kebab-case`)
}

/** Files that are neither imported nor run. `started` is text that names entry points, such as package.json. */
export function deadFiles(sources: readonly SourceFile[], started: string): string[] {
  const imported = new Set<string>()
  for (const source of sources) {
    for (const { specifier } of source.imports) {
      if (specifier.startsWith('.')) imported.add(path.posix.join(path.posix.dirname(source.path), specifier))
      else imported.add(specifier.replace(/^@streambus\/([\w-]+)\/(.+)/, 'packages/$1/src/$2.ts'))
    }
    // Workers and child processes are started by path.
    for (const [, target] of source.text.matchAll(/new URL\('(\.[^']+)', import\.meta\.url\)/g)) {
      imported.add(path.posix.join(path.posix.dirname(source.path), target ?? ''))
    }
  }
  return sources
    .map(source => source.path)
    .filter(file => !imported.has(file) && !ENTRY_POINT.test(file) && !started.includes(file))
    .map(file => `${file} is never imported or run: delete it`)
}

type Text = Pick<SourceFile, 'path' | 'text'>

/** Every file and folder needs a description, which `npm run map` prints. */
export function mapViolations(sources: readonly Text[], folders: Readonly<Record<string, string>>): string[] {
  const mapped = sources.filter(isMapped)
  const missingHeaders = mapped
    .filter(({ text }) => headerOf(text) === null)
    .map(({ path: file }) => `${file} needs a header comment that states its purpose`)
  const sourceFolders = new Set(mapped.map(({ path: file }) => path.posix.dirname(file)))
  const missingDescriptions = [...sourceFolders]
    .filter(folder => !/\/test(\/|$)/.test(folder) && !Object.hasOwn(folders, folder))
    .map(folder => `${folder} needs a description in tools/folders.ts`)
  const stale = Object.keys(folders)
    .filter(folder => !sourceFolders.has(folder))
    .map(folder => `tools/folders.ts lists ${folder}, which has no source files`)
  return [...missingHeaders, ...missingDescriptions, ...stale]
}

/** Files that a page names but that do not exist. A name is a path suffix, and may use braces: `{live,ready}.ts`. */
export function staleNames(page: string, sources: readonly Text[]): string[] {
  const names = [...page.matchAll(/[\w@./*{},-]+\.ts\b/g)].flatMap(([name]) => expandBraces(name))
  return names
    .filter(name => !sources.some(({ path: file }) => endOfPath(name).test(file)))
    .map(name => `${name} does not exist`)
}

function expandBraces(name: string): string[] {
  const match = /^(.*?)\{([^{}]*)\}(.*)$/.exec(name)
  if (match === null) return [name]
  const [, before = '', inside = '', after = ''] = match
  return inside.split(',').flatMap(choice => expandBraces(`${before}${choice}${after}`))
}

function endOfPath(name: string): RegExp {
  const escaped = name.replace(/^\.?\//, '').replaceAll(/[.+?^$()|[\]\\]/g, String.raw`\$&`)
  return new RegExp(`(^|/)${escaped.replaceAll('*', '[^/]*')}$`)
}

const TEXT_FILE = /\.(ts|mjs|js|json|md|ya?ml|sh|py|java|txt)$|^\.ci\/|^(LICENSE|\.gitignore)$/
const FOLDERS = ['packages', 'bench', 'dashboards', 'tests', 'tools', '.ci', 'docs', 'examples']

/** The contents of the repository's text files by path, except lock files and generated folders. */
export function readTexts(root: string): Map<string, string> {
  const top = fs.readdirSync(root, { withFileTypes: true }).filter(entry => entry.isFile())
  const files = [...top.map(entry => entry.name), ...FOLDERS.flatMap(folder => listFiles(root, folder))]
  return new Map(
    files
      .filter(file => TEXT_FILE.test(file) && file !== 'package-lock.json')
      .map(file => [file, fs.readFileSync(path.join(root, file), 'utf8')])
  )
}

export function sizeViolations(texts: ReadonlyMap<string, string>): string[] {
  return [...texts]
    .filter(([, text]) => text.length > FILE_BYTES_MAX)
    .map(([file, text]) => `${file} has ${text.length} bytes; at most ${FILE_BYTES_MAX}: generate it instead`)
}
