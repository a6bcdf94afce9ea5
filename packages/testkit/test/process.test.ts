import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, test } from 'vitest'
import { type TempDir, tempDir } from '../src/index.ts'

// The life of the process, as a shell or a service manager sees it.

const MAIN = fileURLToPath(new URL('../../cli/bin/streambus.js', import.meta.url))
const LIMIT_MS = 60_000

const directories: TempDir[] = []
const children: ChildProcess[] = []

afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL')
  for (const directory of directories.splice(0)) directory.remove()
})

function newDirectory(): string {
  const directory = tempDir('process')
  directories.push(directory)
  return directory.path
}

interface Started {
  readonly child: ChildProcess
  readonly output: { stdout: string; stderr: string }
  readonly ended: Promise<number | null>
  /** Waits until the output matches `pattern`, or the process exits. */
  waitForOutput(pattern: RegExp): Promise<void>
}

function start(cwd: string, words: readonly string[], stdout: 'pipe' | number = 'pipe'): Started {
  const listen = ['--listeners', 'PLAINTEXT://127.0.0.1:0', '--admin-listener', 'none']
  const child = spawn(process.execPath, [MAIN, 'start', ...listen, ...words], {
    cwd,
    stdio: ['ignore', stdout, 'pipe']
  })
  children.push(child)
  // The pipes are socket pairs, whose reader can get ECONNRESET instead of EOF when the child exits.
  for (const stream of [child.stdout, child.stderr]) stream?.on('error', () => {})
  const output = { stdout: '', stderr: '' }
  child.stdout?.on('data', (chunk: Buffer) => {
    output.stdout += chunk.toString()
  })
  child.stderr?.on('data', (chunk: Buffer) => {
    output.stderr += chunk.toString()
  })
  const ended = once(child, 'close').then(([code]) => code as number | null)
  const waitForOutput = async (pattern: RegExp): Promise<void> => {
    while (!pattern.test(output.stdout + output.stderr)) {
      const more = once(child.stderr as NodeJS.ReadableStream, 'data')
      const nextChunk = child.stdout === null ? more : Promise.race([more, once(child.stdout, 'data')])
      if ((await Promise.race([nextChunk, ended.then(() => 'ended')])) === 'ended') return
    }
  }
  return { child, output, ended, waitForOutput }
}

test.skipIf(process.platform === 'win32').each(['SIGHUP', 'SIGQUIT', 'SIGTERM'] as const)(
  '%s is a clean stop',
  { timeout: LIMIT_MS },
  async signal => {
    const cwd = newDirectory()
    const { child, ended, waitForOutput, output } = start(cwd, ['--log-dirs', './data'])
    await waitForOutput(/streambus ready/)
    child.kill(signal)
    expect([await ended, output.stderr.includes('"is_clean":true')]).toEqual([0, true])
    expect(fs.readdirSync(`${cwd}/data`)).toContain('.kafka_cleanshutdown')
  }
)

test.skipIf(process.platform !== 'linux')(
  'standard output on a full disk stops neither the start nor the broker',
  { timeout: LIMIT_MS },
  async () => {
    const full = fs.openSync('/dev/full', 'w')
    const { child, ended, waitForOutput, output } = start(newDirectory(), ['--log-dirs', './data'], full)
    fs.closeSync(full)
    await waitForOutput(/broker_started/)
    child.kill('SIGTERM')
    expect([await ended, output.stderr.includes('"is_clean":true')]).toEqual([0, true])
  }
)

test.skipIf(process.platform === 'win32')(
  'closed stdout and stderr pipes do not stop the broker',
  { timeout: LIMIT_MS },
  async () => {
    const cwd = newDirectory()
    const { child, ended, waitForOutput } = start(cwd, ['--log-dirs', './data', '--set', 'log.level=debug'])
    await waitForOutput(/streambus ready/)
    child.stdout?.destroy()
    child.stderr?.destroy()
    child.kill('SIGTERM')
    const [code] = (await once(child, 'exit')) as [number | null]
    expect(code).toBe(0)
    expect(fs.readdirSync(`${cwd}/data`)).toContain('.kafka_cleanshutdown')
    await ended
  }
)

test.skipIf(process.platform === 'win32')(
  'a new directory may be named in any way, and its first start says where it is',
  {
    timeout: LIMIT_MS
  },
  async () => {
    const cwd = newDirectory()
    const names: [string, string][] = [
      ['mydata', 'mydata'],
      ['a/b/c/', 'a/b/c']
    ]
    for (const [given, meant] of names) {
      const { child, output, ended, waitForOutput } = start(cwd, ['--log-dirs', given])
      await waitForOutput(/streambus ready/)
      expect(output.stdout).toMatch(/^streambus ready: kafka 127\.0\.0\.1:\d+, data in .*, admin port off\n$/)
      expect(output.stdout).toContain(`data in ${fs.realpathSync(cwd)}/${meant} (new),`)
      child.kill('SIGTERM')
      expect(await ended).toBe(0)
    }
    const again = start(cwd, ['--log-dirs', 'mydata', '--require-data'])
    await again.waitForOutput(/streambus ready/)
    expect(again.output.stdout).toContain(`/mydata, admin`)
  }
)

test('--require-data rejects empty log directories, and writes nothing', { timeout: LIMIT_MS }, async () => {
  const cwd = newDirectory()
  fs.mkdirSync(`${cwd}/mount`)
  const { output, ended } = start(cwd, ['--log-dirs', './mount,./other', '--require-data'])
  expect(await ended).toBe(1)
  expect(output.stderr).toMatch(/there is no broker data in .*[\\/]mount, .*[\\/]other: mount its disk/)
  expect([fs.readdirSync(cwd), fs.readdirSync(`${cwd}/mount`)]).toEqual([['mount'], []])
})

test.skipIf(process.platform === 'win32')(
  'what cannot be a log directory is rejected with its reason',
  { timeout: LIMIT_MS },
  async () => {
    const cwd = newDirectory()
    fs.writeFileSync(`${cwd}/file`, '')
    fs.symlinkSync('/nowhere/at-all', `${cwd}/link`)
    fs.mkdirSync(`${cwd}/d1`)
    fs.symlinkSync('d1', `${cwd}/d2`)
    const rejections: [string, number, string][] = [
      ['./file', 1, 'it exists, but is not a directory'],
      ['./link', 1, 'it is a link to /nowhere/at-all, which does not exist'],
      ['./d1,./d2', 2, './d1 and ./d2 are the same directory']
    ]
    for (const [given, code, reason] of rejections) {
      const { output, ended } = start(cwd, ['--log-dirs', given])
      expect([given, await ended]).toEqual([given, code])
      expect(output.stderr).toContain(reason)
    }
  }
)
