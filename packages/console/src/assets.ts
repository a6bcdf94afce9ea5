// The console's static files: a bundle in the installed package; in a clone, the sources with their types stripped.
import { existsSync, readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'

export interface Asset {
  readonly contentType: string
  readonly plain: Buffer
  readonly gzipped: Buffer
}

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  js: 'text/javascript; charset=utf-8',
  ts: 'text/javascript; charset=utf-8'
}

/** The file below node_modules for each import specifier. */
const LIBRARIES: ReadonlyMap<string, string> = new Map([
  ['preact', 'preact/dist/preact.mjs'],
  ['preact/hooks', 'preact/hooks/dist/hooks.mjs'],
  ['@preact/signals', '@preact/signals/dist/signals.mjs'],
  ['@preact/signals-core', '@preact/signals-core/dist/signals-core.mjs'],
  ['htm', 'htm/dist/htm.mjs'],
  ['uplot', 'uplot/dist/uPlot.esm.js']
])
const LIBRARY_FILES = new Set(LIBRARIES.values())
const LIBRARY_PATH = 'lib/'

/** The name of a console file: no parent directory, no hidden file. */
const OWN_FILE = /^(?:[a-z0-9-]+\/)*[a-z0-9-]+\.(html|css|svg|js|ts)$/

const PAGE = 'index.html'
/** A base for resolving relative imports. */
const HOME = 'http://localhost/console/'
/** An import in a served script. */
const IMPORT = /\b(?:from|import)\s*["']([./][^"']*)["']/g

const compress = promisify(gzip)

export class Assets {
  readonly #known = new Map<string, Promise<Asset | null>>()
  readonly #home = new URL('../browser/', import.meta.url)

  /** Null when there is no such file. `name` comes from the network. */
  find(name: string): Promise<Asset | null> {
    const known = this.#known.get(name)
    if (known !== undefined) return known
    const file = this.#fileOf(name)
    if (file === null) return Promise.resolve(null)
    const asset = load(file, name)
    this.#known.set(name, name === PAGE ? asset.then(page => this.#withPreloads(page)) : asset)
    return this.#known.get(name) ?? asset
  }

  /** Preload links let the browser fetch all modules concurrently. */
  async #withPreloads(page: Asset): Promise<Asset> {
    const found = new Set(['main.js'])
    for (const name of found) {
      const script = await this.find(name)
      for (const [, target = ''] of script?.plain.toString('utf8').matchAll(IMPORT) ?? []) {
        found.add(new URL(target, `${HOME}${name}`).href.slice(HOME.length))
      }
    }
    const links = [...found].map(name => `<link rel="modulepreload" href="console/${name}" />`)
    const text = page.plain.toString('utf8').replace('<script', `${links.join('\n    ')}\n    <script`)
    const plain = Buffer.from(text)
    return { ...page, plain, gzipped: await compress(plain) }
  }

  #fileOf(name: string): string | null {
    if (name.startsWith(LIBRARY_PATH)) {
      const library = name.slice(LIBRARY_PATH.length)
      return LIBRARY_FILES.has(library) ? libraryFile(library) : null
    }
    if (!OWN_FILE.test(name)) return null
    // The page requests JavaScript; a clone has the TypeScript source.
    return existing(new URL(name, this.#home)) ?? existing(new URL(name.replace(/\.js$/, '.ts'), this.#home))
  }
}

function existing(url: URL): string | null {
  const file = fileURLToPath(url)
  return existsSync(file) ? file : null
}

/** Null in the installed package, whose bundle contains the libraries. */
function libraryFile(name: string): string | null {
  try {
    const [first = ''] = LIBRARIES.keys()
    const found = import.meta.resolve(first)
    const folder = found.slice(0, found.lastIndexOf('/node_modules/') + '/node_modules/'.length)
    return existing(new URL(name, folder))
  } catch {
    return null
  }
}

async function load(file: string, name: string): Promise<Asset> {
  const ending = file.slice(file.lastIndexOf('.') + 1)
  const contentType = TYPES[ending] ?? 'text/javascript; charset=utf-8'
  const isScript = contentType.startsWith('text/javascript')
  const source = readFileSync(file)
  const plain = isScript ? Buffer.from(forBrowsers(source.toString('utf8'), ending === 'ts', name)) : source
  return { contentType, plain, gzipped: await compress(plain) }
}

/** Strips types and resolves library imports. URLs are relative, so that a proxy can serve them under any path. */
function forBrowsers(source: string, isTyped: boolean, servedAs: string): string {
  const root = '../'.repeat(servedAs.split('/').length - 1) || './'
  const text = isTyped ? stripped(source) : source
  return text.replaceAll(/(\bfrom\s*|\bimport\s*\(?\s*)(['"])([^'".][^'"]*)\2/g, (whole, before, quote, name) => {
    const library = LIBRARIES.get(name as string)
    return library === undefined ? whole : `${before}${quote}${root}${LIBRARY_PATH}${library}${quote}`
  })
}

/** Node warns that this function is experimental. Only a clone calls it, and the warning would be in its log. */
function stripped(source: string): string {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return stripTypeScriptTypes(source)
  } finally {
    process.emitWarning = emitWarning
  }
}
