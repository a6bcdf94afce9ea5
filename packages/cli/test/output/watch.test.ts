import { PassThrough, Readable } from 'node:stream'
import { ManualClock } from '@streambus/testkit'
import { WireError } from '@streambus/wire-client'
import { describe, expect, it } from 'vitest'
import { readBuffered } from '../../../../tools/read-buffered.ts'
import type { Io } from '../../src/io.ts'
import { requireTerminal, watch } from '../../src/output/watch.ts'
import { Sink } from '../../src/sink.ts'

const UNREACHABLE = new WireError('closed', { host: 'h', port: 1 }, 'the broker went away')

/** Runs `watch` with one frame per interval, then interrupts it. Returns the terminal output of each redraw. */
async function watched(
  frames: readonly (readonly string[] | Error)[],
  size: object = {},
  laterSize?: object
): Promise<string[]> {
  const stream = Object.assign(new PassThrough(), { isTTY: true }, size)
  const clock = new ManualClock()
  let interrupt = (): void => {}
  let undone = 0
  const io: Io = {
    stdin: Readable.from([]),
    stdout: new Sink(stream),
    stderr: new Sink(new PassThrough()),
    env: {},
    clock,
    onInterrupt(run) {
      interrupt = run
      return () => undone++
    }
  }
  let frameCount = 0
  const ended = watch({
    io,
    intervalMs: 1000,
    abort() {},
    async frame() {
      const frame = frames[frameCount++]
      if (frame === undefined) {
        interrupt()
        throw UNREACHABLE
      }
      // The next refresh is scheduled once this frame is shown.
      setImmediate(() => {
        if (laterSize !== undefined) Object.assign(stream, laterSize).emit('resize')
        clock.advance(1000)
      })
      if (frame instanceof Error) throw frame
      return () => frame
    }
  })
  await ended.finally(() => expect(undone).toBe(1))
  expect([clock.timerCount, stream.listenerCount('resize')]).toEqual([0, 0])
  const text = String(readBuffered(stream))
  return text.split('\u001b[J').slice(0, -1)
}

describe('watch', () => {
  it('clears the screen once and then overwrites', async () => {
    expect(await watched([['one', 'two'], ['three']])).toEqual([
      '\u001b[2J\u001b[Hone\u001b[K\ntwo\u001b[K\n',
      '\u001b[Hthree\u001b[K\n'
    ])
  })

  it('keeps to the size of the terminal', async () => {
    const lines = ['123456789012345', 'b', 'c', 'd', 'e']
    expect(await watched([lines], { rows: 4, columns: 14 })).toEqual([
      '\u001b[2J\u001b[H12345678901234\u001b[K\nb\u001b[K\n… 3 more lines\u001b[K\n'
    ])
  })

  it('redraws the last frame as soon as the terminal is resized', async () => {
    expect(await watched([['a', 'b', 'c']], { rows: 3 }, { rows: 4 })).toEqual([
      '\u001b[2J\u001b[Ha\u001b[K\n… 2 more lines\u001b[K\n',
      '\u001b[2J\u001b[Ha\u001b[K\nb\u001b[K\nc\u001b[K\n'
    ])
  })

  it('shows a retriable error above the last frame, and continues', async () => {
    expect(await watched([['one'], UNREACHABLE, ['two']])).toEqual([
      '\u001b[2J\u001b[Hone\u001b[K\n',
      '\u001b[Hstreambus: the broker went away\u001b[K\none\u001b[K\n',
      '\u001b[Htwo\u001b[K\n'
    ])
  })

  it('fails on a non-retriable error, and on any error of the first frame', async () => {
    await expect(watched([['one'], new Error('no')])).rejects.toThrow('no')
    await expect(watched([UNREACHABLE])).rejects.toThrow('went away')
  })
})

it.each([
  [{ isTTY: true }, 'xterm', null],
  [{ isTTY: true }, undefined, null],
  [{ isTTY: true }, 'dumb', 'TERM is dumb'],
  [{}, 'xterm', 'requires a terminal on standard output']
])('requires a terminal that supports redrawing: %j, TERM=%s', (stream, term, problem) => {
  const io = { stdout: new Sink(Object.assign(new PassThrough(), stream), term) } as Io
  const required = (): void => requireTerminal(io, false)
  if (problem === null) expect(required).not.toThrow()
  else expect(required).toThrow(problem)
})
