import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { LENGTH_BYTES } from '../services/floor-frames.ts'
import { LeaderProducer } from '../services/floor-producer.ts'

/** Each record is the digit of its partition, so `sent` shows the partition and the records of each request. */
function producerOf(partitions: number) {
  const clock = new ManualClock()
  const sent: string[] = []
  const producer = new LeaderProducer(
    partitions,
    frame => void sent.push(frame.toString('latin1', LENGTH_BYTES)),
    clock
  )
  const append = (digits: string): void => {
    for (const digit of digits) producer.append(Number(digit), Buffer.from(digit))
  }
  const acknowledge = (requests: number): void =>
    producer.acknowledge(sent.slice(0, requests).reduce((sum, batch) => sum + LENGTH_BYTES + batch.length, 0))
  return { clock, sent, producer, append, acknowledge }
}

test('each partition lingers for 5 ms from its own first record', () => {
  const { clock, sent, append } = producerOf(2)
  append('0')
  clock.advance(3)
  append('10')
  clock.advance(1)
  expect(sent).toEqual([])
  clock.advance(3)
  expect(sent).toEqual(['00'])
  clock.advance(1)
  expect(sent).toEqual(['00', '1'])
})

test('five requests are in flight, a sixth is built, and the partitions are served in turn', () => {
  const { clock, sent, producer, append, acknowledge } = producerOf(7)
  append('6543210')
  clock.advance(5)
  append('056')
  clock.advance(5)
  expect(sent).toEqual(['0', '1', '2', '3', '4'])
  acknowledge(1)
  expect(sent.slice(5)).toEqual(['5'])
  acknowledge(6)
  expect(sent.slice(6)).toEqual(['66', '0', '5'])
  expect(producer.isIdle).toBe(false)
  acknowledge(9)
  expect(producer.isIdle).toBe(true)
})

test('a partition with five unacknowledged records waits, and the others continue', () => {
  const { clock, sent, append, acknowledge } = producerOf(2)
  for (const digits of ['0000', '0', '01']) {
    append(digits)
    clock.advance(5)
  }
  expect(sent).toEqual(['0000', '0', '1'])
  acknowledge(1)
  expect(sent.slice(3)).toEqual(['0'])
})

test('a full batch does not linger', () => {
  const { sent, producer } = producerOf(1)
  for (let i = 0; i < 3; i++) producer.append(0, Buffer.alloc(400_000))
  expect(sent.map(batch => batch.length)).toEqual([800_000])
})
