import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { CATALOGS, type Catalog } from '../script-catalog.ts'
import { select } from '../script-selection.ts'

const ROOT = path.join(import.meta.dirname, '../..')
const read = (file: string): string => fs.readFileSync(path.join(ROOT, file), 'utf8')
const { scripts: npmScripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> }
const all = Object.entries(CATALOGS).flatMap(([command, { scripts }]) => scripts.map(each => ({ command, ...each })))

function npmRun(name: string, ...words: string[]): { status: number | null; stdout: string; stderr: string } {
  const [, ...args] = (npmScripts[name] ?? '').split(' ')
  return spawnSync(process.execPath, [...args, ...words], { cwd: ROOT, encoding: 'utf8' })
}

/** Runs the script in this worker, where its imports are cached. One process per script would take 20 s in total. */
async function helpOf(file: string, args: readonly string[]): Promise<string> {
  const { argv } = process
  const exited = new Error('exited')
  const log = vi.spyOn(console, 'log').mockImplementation(() => {})
  const exit = vi.spyOn(process, 'exit').mockImplementation(() => {
    throw exited
  })
  onTestFinished(() => {
    process.argv = argv
    vi.restoreAllMocks()
  })
  process.argv = [process.execPath, file, ...args, '--help']
  await import(`${pathToFileURL(path.join(ROOT, file)).href}?${crypto.randomUUID()}`).catch(error => {
    if (error !== exited) throw error
  })
  expect(exit.mock.calls.flat().filter(code => code !== 0)).toEqual([])
  return log.mock.calls.join('\n')
}

test.each(all)('$command $name --help prints the command and every option', async ({ command, name, file, args }) => {
  const source = read(file)
  // Checked first, because a script that ignores --help would start its real work below.
  expect(source).toMatch(/parseOptions\(|values\.help/)
  const help = await helpOf(file, args)
  expect(help).toMatch(new RegExp(`^usage: npm run ${command} (\\S+\\|)?${name}\\b`))
  const options = [...source.matchAll(/[ ']([a-z][a-z-]*)'?: (?:\{ type: '(?:string|boolean)'|text\b|flag\b)/g)]
  expect(options.map(([, option]) => `--${option}`).filter(flag => flag !== '--help' && !help.includes(flag))).toEqual(
    []
  )
})

describe('selection', () => {
  const bench = (...words: string[]) => select('bench', CATALOGS['bench'] as Catalog, words)
  const long = (...words: string[]) => select('test:long', CATALOGS['test:long'] as Catalog, words)

  test('without a name, bench runs the broker benchmark with the same arguments', () => {
    expect(bench()).toEqual({ run: { file: 'bench/main.ts', args: [] } })
    expect(bench('--only', 'tls')).toEqual({ run: { file: 'bench/main.ts', args: ['--only', 'tls'] } })
  })

  test("the caller's arguments follow the implied ones", () => {
    expect(long('safety-sim', '--seed', '7').run?.args).toEqual(['--scenario', 'safety', '--seed', '7'])
  })

  test('an unknown or missing name is a usage error that runs nothing', () => {
    for (const selection of [bench('nothing'), long('nothing', '--help'), long('--seed', '1')]) {
      expect(selection).toEqual({ isUsageError: true, text: expect.stringContaining('usage: npm run') })
    }
  })
})

test.each(Object.entries(CATALOGS))('npm run %s -- --help lists every name', (command, { scripts }) => {
  const { status, stdout } = npmRun(command, '--help')
  expect(status).toBe(0)
  expect(scripts.filter(({ name }) => !stdout.includes(`\n  ${name} `))).toEqual([])
})

test('a script receives its arguments and decides the exit code', () => {
  expect(npmRun('test:long', 'raft', '--seeds', '1').status).toBe(0)
  expect(npmRun('test:long', 'raft', '--sedes', '1')).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/--sedes.*\nusage: npm run test:long raft/)
  })
})

test('each npm script that is a shortcut names a script of the catalog', () => {
  const shortcuts = Object.values(npmScripts).flatMap(line => /run-script\.ts (\S+ \S+)/.exec(line)?.[1] ?? [])
  expect(all.map(({ command, name }) => `${command} ${name}`)).toEqual(expect.arrayContaining(shortcuts))
})
