import { once } from 'node:events'
import net from 'node:net'
import { BufferPool } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readInto } from '../../../src/net/acceptor.ts'
import { FetchResponseReader } from '../../../src/replica/replication/fetch-response-reader.ts'

const BYTES_MAX = 150_000

function framed(length: number, fill: number): Buffer {
  const frame = Buffer.alloc(4 + length, fill)
  frame.writeInt32BE(length)
  return frame
}

test('responses are reassembled from any chunks, stay valid until the next read, and leak no buffer', async () => {
  const lengths = fc.array(fc.oneof(fc.integer({ min: 1, max: 50 }), fc.integer({ min: 1, max: BYTES_MAX })), {
    maxLength: 6
  })
  const cuts = fc.array(fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 70_000 })), {
    minLength: 1
  })
  await fc.assert(
    fc.property(lengths, cuts, (drawnLengths, drawnCuts) => {
      const pool = new BufferPool(2 ** 24)
      const reader = new FetchResponseReader(pool, BYTES_MAX)
      const handedOut: Buffer[] = []
      const responses: number[] = []
      reader.listen(
        frame => void handedOut.push(frame),
        error => expect.unreachable(error.message)
      )
      const bytes = Buffer.concat(drawnLengths.map((length, i) => framed(length, i + 1)))
      for (let at = 0, cut = 0; at < bytes.length; cut++) {
        // Like Node, request the next buffer before the previous bytes are used.
        const target = reader.buffer()
        const count = bytes.copy(target, 0, at, at + Math.min(target.length, drawnCuts[cut % drawnCuts.length] ?? 1))
        at += count
        reader.callback(count)
        reader.buffer().fill(0xff)
        for (const frame of handedOut.splice(0)) {
          expect(frame.every(byte => byte === responses.length + 1)).toBe(true)
          responses.push(frame.length)
        }
      }
      expect(responses).toEqual(drawnLengths)
      reader.close()
      expect(pool.takenBytes).toBe(0)
    }),
    { numRuns: 100 }
  )
})

test('an invalid frame length is an error', () => {
  const reader = new FetchResponseReader(new BufferPool(0), BYTES_MAX)
  const errors: string[] = []
  reader.listen(
    () => expect.unreachable('no answer'),
    error => errors.push(error.name)
  )
  reader.callback(framed(BYTES_MAX + 1, 0).copy(reader.buffer()))
  expect(errors).toEqual(['FrameError'])
})

test('the reader can take over a socket that was already read from', async () => {
  const server = net.createServer(socket => void socket.on('data', bytes => socket.write(bytes)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const given = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
  given.write('greeting')
  await once(given, 'data')
  const reader = new FetchResponseReader(new BufferPool(0), BYTES_MAX)
  const socket = readInto(given, reader)
  for (const length of [5, 100_000, 7]) {
    const response = new Promise<Buffer>((resolve, reject) =>
      reader.listen(frame => resolve(Buffer.from(frame)), reject)
    )
    socket.write(framed(length, length))
    expect(await response).toEqual(framed(length, length).subarray(4))
  }
  socket.destroy()
  server.close()
})
