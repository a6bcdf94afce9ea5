import { EventEmitter } from 'node:events'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { stopSignals } from '../../src/server/stop-signals.ts'

function listen() {
  const source = new EventEmitter()
  const clock = new ManualClock()
  const forced: number[] = []
  const signal = stopSignals(source, clock, () => forced.push(clock.monotonicMs()))
  return { source, clock, forced, signal }
}

test.each(['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGBREAK'])('%s starts a graceful shutdown', name => {
  const { source, signal, forced } = listen()
  expect(signal.aborted).toBe(false)
  source.emit(name)
  expect([signal.aborted, forced]).toEqual([true, []])
})

test('a second signal forces an exit, unless it is the same Ctrl-C through npm, or SIGHUP', () => {
  const { source, clock, forced } = listen()
  source.emit('SIGINT')
  clock.advance(20)
  source.emit('SIGINT')
  clock.advance(2_000)
  source.emit('SIGHUP')
  expect(forced).toEqual([])
  source.emit('SIGTERM')
  expect(forced).toEqual([2_020])
})
