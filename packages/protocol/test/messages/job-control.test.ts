import { expect, test } from 'vitest'
import { controlJobApi } from '../../src/index.ts'
import { WireReader } from '../../src/primitives/wire-reader.ts'
import { WireWriter } from '../../src/primitives/wire-writer.ts'
import type { MessageCodec } from '../../src/schema/message.ts'

const request = { groupId: 'g', topic: 't', partitions: [0], jobId: null, offset: 7, cancel: true }
const response = { errorCode: 0, errorMessage: null, jobs: [], cancelledCount: 1 }

test.each<[string, MessageCodec<unknown>, object, string]>([
  ['request', controlJobApi.request, request, '0267027402000000000000000000000000070100'],
  ['response', controlJobApi.response, response, '00000000000000010000000100']
])('version 0 of the ControlJob %s has the bytes that release 0.2.0 sends', (_, codec, value, hex) => {
  const writer = new WireWriter()
  codec.encode(writer, value, 0)
  expect(Buffer.concat(writer.chunks()).toString('hex')).toBe(hex)
  expect(codec.decode(new WireReader(Buffer.from(hex, 'hex')), 0)).toMatchObject(value)
})
