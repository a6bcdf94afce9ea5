import net from 'node:net'
import { encodeRequestFrame, produceApi } from '@streambus/protocol'
import { SeededPrng } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { brokenRecords, goodBatch } from './broken-batches.ts'
import { isValidButDisruptive, nextFrame, SHAPES, truncated, wellFormed } from './frames.ts'
import { failuresOf, fuzz } from './fuzz.ts'
import { Lane } from './lane.ts'
import type { Vocabulary } from './values.ts'

const vocabulary: Vocabulary = {
  topic: 'control',
  topicId: 'AAAAAAAAAAAAAAAAAAAAAQ',
  illegalTopic: '//fuzz//',
  records: brokenRecords
}

test('2,000 malformed frames: no crash, no hang, memory flat, state unchanged', async () => {
  const seed = Number(process.env['FUZZ_SEED'] ?? 3)
  expect(failuresOf(await fuzz({ seed, frames: 2000, everyByte: false, answerMsMax: 60_000 }))).toEqual([])
})

test('2,000 more before authentication: no request that requires it is served', async () => {
  const seed = Number(process.env['FUZZ_SEED'] ?? 3)
  const options = { seed, frames: 2000, everyByte: false, isBeforeLogin: true, answerMsMax: 60_000 }
  expect(failuresOf(await fuzz(options))).toEqual([])
})

describe('the fuzzer itself', () => {
  test('a seed repeats its frames', () => {
    const frames = (): string[] => {
      const prng = new SeededPrng(7)
      return Array.from({ length: 300 }, (_, index) => nextFrame(index, prng, vocabulary).bytes.toString('hex'))
    }
    expect(frames()).toEqual(frames())
  })

  test('every API and version gets frames, and most of them are not what they were', () => {
    const prng = new SeededPrng(1)
    const labels = Array.from({ length: SHAPES.length * 20 }, (_, index) => nextFrame(index, prng, vocabulary).label)
    for (const { api, version } of SHAPES) {
      expect(
        labels.some(label => label.startsWith(`${api.name} v${version},`)),
        `${api.name} v${version}`
      ).toBe(true)
    }
    const untouched = labels.filter(label => label.endsWith('as it is')).length
    expect(untouched / labels.length).toBeLessThan(0.2)
  })

  test('long waits are not taken for hangs', () => {
    const prng = new SeededPrng(1)
    const shape = SHAPES.find(({ api, version }) => api.name === 'Fetch' && version === 4)
    if (shape === undefined) throw new Error('no Fetch v4')
    const frame = wellFormed(shape, prng, vocabulary)
    const label = 'Fetch'
    expect(isValidButDisruptive({ bytes: frame, label, isOpenEnded: false })).toBe(false)
    // maxWaitMs follows the client id and the replica id.
    const longPoll = Buffer.from(frame)
    const clientIdBytes = Math.max(longPoll.readInt16BE(12), 0)
    longPoll.writeInt32BE(60_000, 14 + clientIdBytes + 4)
    expect(isValidButDisruptive({ bytes: longPoll, label, isOpenEnded: false })).toBe(true)
    expect(truncated(frame, 5).length).toBe(9)
  })

  test('a Produce request is not sent if its batch is valid after all', () => {
    const isSkipped = (records: Buffer | null) => {
      const body = { acks: 1, timeoutMs: 0, topicData: [{ name: 'control', partitionData: [{ index: 0, records }] }] }
      const frame = encodeRequestFrame({ api: produceApi, version: 9, correlationId: 1, clientId: '', body })
      return isValidButDisruptive({ bytes: Buffer.concat(frame), label: 'Produce', isOpenEnded: false })
    }
    const prng = new SeededPrng(1)
    const batch = goodBatch(prng)
    const withTrailing = [0, 1, 11, 12].map(count => Buffer.concat([batch, Buffer.alloc(count)]))
    expect(withTrailing.map(isSkipped)).toEqual([true, true, true, false])
    const corrupt = Array.from({ length: 500 }, () => brokenRecords(prng)).filter(each => each.length <= batch.length)
    expect(corrupt.length).toBeGreaterThan(300)
    expect([null, ...corrupt].filter(isSkipped)).toEqual([])
  })

  test.each([
    ['never answers', 'hung', (_socket: net.Socket) => undefined],
    ['closes', 'closed', (socket: net.Socket) => socket.destroy()],
    ['answers nonsense', 'hung', (socket: net.Socket) => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n')]
  ])('canary: a peer that %s is detected', async (_name, outcome, react) => {
    const server = net.createServer(socket => {
      socket.on('error', () => undefined)
      socket.once('data', () => void react(socket))
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const { port } = server.address() as net.AddressInfo
    const lane = new Lane({ host: '127.0.0.1', port }, 1_000)
    expect(await lane.send(Buffer.from('frame'), false)).toBe(outcome)
    lane.close()
    server.close()
    expect(await new Lane({ host: '127.0.0.1', port }, 100).send(Buffer.from('frame'), false)).toBe('refused')
  })
})
