import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { DiskError } from '../../src/index.ts'
import { lockHolder, nodeDisk } from '../../src/node/index.ts'

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'lock-'))
const file = path.join(directory, '.lock')
const children: ChildProcess[] = []
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL')
  fs.rmSync(file, { force: true })
})
afterAll(() => fs.rmSync(directory, { recursive: true }))

const MODULE = JSON.stringify(new URL('../../src/node/lock-file.ts', import.meta.url).href)
/** For each input line, tries to take the lock, prints the result, and holds the lock until the next line. */
const LOCKER_SCRIPT = `
  import { lockFile } from ${MODULE}
  import { createInterface } from 'node:readline'
  let lock = null
  for await (const line of createInterface({ input: process.stdin })) {
    if (line === 'release') { lock?.release(); lock = null; console.log('released'); continue }
    try { lock = lockFile(${JSON.stringify(file)}); console.log('taken') }
    catch (error) { console.log(error.code + ' ' + error.message) }
  }`
const NODE = [process.execPath, '--input-type=module', '--no-warnings', '-e', LOCKER_SCRIPT]
const IN_CONTAINER = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc']

/** A child process that prints one line for each input line. */
function startLocker(command: readonly string[] = NODE): { child: ChildProcess; say(line: string): Promise<string> } {
  const [name, ...rest] = command as [string, ...string[]]
  const child = spawn(name, rest, { stdio: ['pipe', 'pipe', 'inherit'] })
  children.push(child)
  return {
    child,
    async say(line) {
      child.stdin?.write(`${line}\n`)
      const [response] = (await once(child.stdout, 'data')) as [Buffer]
      return response.toString().trim()
    }
  }
}

/** Only Linux tells which process holds a lock. */
const holder = (pid: number | undefined): string =>
  process.platform === 'linux' ? `process ${pid}` : 'another process'

test('a second lock attempt fails and names the holder', () => {
  const lock = nodeDisk.lock(file)
  expect(() => nodeDisk.lock(file)).toThrow(DiskError)
  expect(() => nodeDisk.lock(file)).toThrow(`held by ${holder(process.pid)}`)
  expect(lockHolder(file)).toBe(holder(process.pid))
  lock.release()
  expect(lockHolder(file)).toBeNull()
  nodeDisk.lock(file).release()
  expect(fs.readdirSync(directory)).toEqual(['.lock'])
})

test('the lock of a killed process is available immediately', async () => {
  const { child, say } = startLocker()
  expect(await say('take')).toBe('taken')
  expect(() => nodeDisk.lock(file)).toThrow(`held by ${holder(child.pid)}`)
  child.kill('SIGKILL')
  await once(child, 'exit')
  nodeDisk.lock(file).release()
})

test('the lock works across PID namespaces, in both directions', async context => {
  context.skip(spawnSync('unshare', [...IN_CONTAINER.slice(1), 'true']).status !== 0, 'no namespaces on this machine')
  const inside = startLocker([...IN_CONTAINER, ...NODE])
  const outside = startLocker()
  expect(await outside.say('take')).toBe('taken')
  expect(await inside.say('take')).toMatch(/^ELOCKED .*held by a process that cannot be seen from here/)
  expect(await outside.say('release')).toBe('released')
  expect(await inside.say('take')).toBe('taken')
  expect(await outside.say('take')).toMatch(/^ELOCKED/)
  expect(lockHolder(file)).not.toBeNull()
})

test('exactly one process wins the race for the lock of a killed process', async () => {
  const racers = [startLocker(), startLocker(), startLocker()]
  for (let round = 0; round < 50; round++) {
    // A killed process leaves an empty file, or its PID in the legacy format. This PID is unused.
    if (round % 2 === 0) fs.writeFileSync(file, '99999999 1\n')
    const responses = await Promise.all(racers.map(({ say }) => say('take')))
    expect(responses.filter(response => response === 'taken')).toHaveLength(1)
    expect(responses.filter(response => response.startsWith('ELOCKED'))).toHaveLength(racers.length - 1)
    await Promise.all(racers.map(({ say }) => say('release')))
  }
})

describe('the lock file of an earlier version names its holder', () => {
  test.skipIf(process.platform !== 'linux')(
    'a process that runs keeps it until it has ended, reaped or not',
    async () => {
      const child = spawn('sleep', ['100'])
      children.push(child)
      await once(child, 'spawn')
      const stat = fs.readFileSync(`/proc/${child.pid}/stat`, 'latin1')
      fs.writeFileSync(file, `${child.pid} ${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]}\n`)
      expect(() => nodeDisk.lock(file)).toThrow(`held by process ${child.pid}`)
      expect(lockHolder(file)).toBe(`process ${child.pid}`)
      child.kill('SIGKILL')
      await once(child, 'exit')
      nodeDisk.lock(file).release()
    }
  )

  test.each([`${process.pid} 1\n`, 'nonsense\n'])(
    'a legacy lock file that names no live process is ignored: %j',
    text => {
      fs.writeFileSync(file, text)
      expect(lockHolder(file)).toBeNull()
      nodeDisk.lock(file).release()
    }
  )
})

test('a lock failure gives its reason', () => {
  expect(() => nodeDisk.lock(path.join(directory, 'missing', '.lock'))).toThrow('ENOENT')
  fs.mkdirSync(file)
  expect(() => nodeDisk.lock(file)).toThrow(/cannot be locked|EISDIR/)
  fs.rmdirSync(file)
})
