import { execFileSync, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { lineOutput } from '../../src/node/line-output.ts'

const hasMkfifo = process.platform !== 'win32' && spawnSync('mkfifo').error === undefined

function openPipe(): { readonly path: string; readonly reader: number; readonly writer: number } {
  const directory = tempDir('line-output')
  const path = `${directory.path}/pipe`
  execFileSync('mkfifo', [path])
  const reader = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
  const writer = fs.openSync(path, fs.constants.O_WRONLY)
  onTestFinished(() => {
    fs.closeSync(writer)
    directory.remove()
  })
  return { path, reader, writer }
}

/** Drains the pipe. */
function read(fd: number): string {
  const parts: Buffer[] = []
  const part = Buffer.alloc(65_536)
  try {
    for (let count = fs.readSync(fd, part); count > 0; count = fs.readSync(fd, part)) {
      parts.push(Buffer.from(part.subarray(0, count)))
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
  }
  return Buffer.concat(parts).toString()
}

test.skipIf(!hasMkfifo)('a line is written synchronously', () => {
  const { reader, writer } = openPipe()
  lineOutput(writer).write('ready\n')
  expect(read(reader)).toBe('ready\n')
})

test.skipIf(!hasMkfifo || process.platform !== 'linux')(
  'a stalled reader blocks no write, later gets whole lines in order, and dropped lines are counted',
  async () => {
    const { reader, writer } = openPipe()
    const lost: number[] = []
    const output = lineOutput(writer, lines => lost.push(lines))
    const line = (index: number): string => `${index} ${'x'.repeat(10_000)}\n`
    for (let index = 0; index < 100; index++) output.write(line(index))
    let text = ''
    for (let round = 0; round < 100 && lost.length === 0; round++) {
      text += read(reader)
      await output.flushed(0)
    }
    text += read(reader)
    const kept = text.split('\n').length - 1
    expect(kept).toBeGreaterThan(20)
    expect(text).toBe(Array.from({ length: kept }, (_, index) => line(index)).join(''))
    expect(lost).toEqual([100 - kept])
  }
)

test.skipIf(!hasMkfifo || process.platform !== 'linux')('a full disk or a closed pipe does not throw', async () => {
  const full = fs.openSync('/dev/full', 'w')
  const { path, reader } = openPipe()
  // Never closed: the output keeps retrying, and would write into the next file that gets this descriptor.
  const writer = fs.openSync(path, fs.constants.O_WRONLY)
  fs.closeSync(reader)
  for (const fd of [full, writer]) {
    const output = lineOutput(fd)
    for (let index = 0; index < 10; index++) output.write('x'.repeat(100_000))
    await output.flushed(0)
  }
  fs.closeSync(full)
})
