// golden.json has each frame as the release that introduced it encodes it; version 0 is from commit 58bd6e9.
// Add the frames of a new entry (a failing test prints them), and never change one.
import { readFileSync } from 'node:fs'
import { ManualClock } from '@streambus/testkit'
import * as fc from 'fast-check'
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import { describe, expect, test } from 'vitest'
import { CommandRoute } from '../../src/cluster/command-route.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import { NewerMetadata, RecordCodec } from '../../src/metadata/records.ts'
import { PeerCalls } from '../../src/rpc/peer-calls.ts'
import { type RpcCall, sendRpc, serveRpc } from '../../src/rpc/rpc.ts'
import { named, number, ShapeMismatch, struct } from '../../src/rpc/shape.ts'
import { LATEST_VERSION, RPCS, type RpcName, type RpcRequest } from '../../src/rpc/table.ts'
import { OPTIONAL_FIELD_SAMPLES, RECORD_SAMPLES, RPC_SAMPLES } from './samples.ts'

const golden: { records: Record<string, string>; rpcs: Record<string, { request: string; response: string }> } =
  JSON.parse(readFileSync(new URL('golden.json', import.meta.url), 'utf8'))

const frame = (base64 = '') => Buffer.from(base64, 'base64')
const deserialize = (bytes: Uint8Array) => new Unpackr({ mapsAsObjects: false, moreTypes: true }).unpack(bytes)
const pack = (value: unknown) => new Packr({ useRecords: true, moreTypes: true }).pack(value)

/** One end of a connection, whose outgoing frames are collected. It responds to every RPC with `answer`. */
function endpoint(answer?: unknown) {
  const sent: Buffer[] = []
  const served: RpcCall[] = []
  const handle = async (call: RpcCall) => {
    served.push(call)
    return { answer, index: 9 }
  }
  const calls = new PeerCalls({
    clock: new ManualClock(),
    firstId: 0,
    send: (_, bytes) => sent.push(Buffer.from(bytes)) > 0,
    handle: (name, args) => serveRpc(name, args, handle)
  })
  const respondTo = async (request: Uint8Array) => {
    calls.receive('2-d', request)
    await new Promise(setImmediate)
    return sent.at(-1) as Buffer
  }
  return { calls, sent, served, respondTo }
}

const undeletions = [{ leaderEpoch: 3, commits: [{ producerId: 7, producerEpoch: 1, isCommit: true }] }]
const RECORDS = {
  ...RECORD_SAMPLES,
  'broker with an epoch marker': { ...RECORD_SAMPLES.broker, hasEpochMarker: true },
  'initial protocol-version': { ...RECORD_SAMPLES['protocol-version'], initialVersion: 4 },
  'topic-removed with retention': { ...RECORD_SAMPLES['topic-removed'], retention: { deletedMs: 1, expiresMs: 2 } },
  'undeleted topic': { ...RECORD_SAMPLES.topic, undeletions },
  'remote-store with a former store': { ...RECORD_SAMPLES['remote-store'], former: { storeId: 'F', lastCutMs: 1 } }
}

test('no released record or RPC has been removed', () => {
  expect(Object.keys(RECORDS)).toEqual(expect.arrayContaining(Object.keys(golden.records)))
  expect(SAMPLES.map(([key]) => key)).toEqual(expect.arrayContaining(Object.keys(golden.rpcs)))
})

test.each(Object.entries(RECORDS))('the record %s has its golden frame', (name, record) => {
  const codec = new RecordCodec()
  expect(codec.encodeAll([record]).toString('base64')).toBe(golden.records[name])
  expect(codec.decodeAll(frame(golden.records[name]))).toEqual([record])
})

test("a registration's epoch marker flag survives fencing and a metadata snapshot", () => {
  const [codec, image, restored] = [new RecordCodec(), new MetadataState(), new MetadataState()]
  image.applyAll(codec.decodeAll(frame(golden.records['broker with an epoch marker'])))
  image.applyAll([{ type: 'broker-state', nodeId: 1, isFenced: true, isStopping: false }])
  restored.restore(codec.decodeAll(codec.encodeAll(image.records())))
  expect(restored.brokers.get(1)?.hasEpochMarker).toBe(true)
})

const SAMPLES = [
  ...(Object.keys(RPCS) as RpcName[]).map(name => [RPCS[name].wireName, name, RPC_SAMPLES[name]] as const),
  ...Object.entries(OPTIONAL_FIELD_SAMPLES).map(([key, [name, ...sample]]) => [key, name, sample] as const)
]

describe.each(SAMPLES)('the RPC %s', (key, name, [args, answer]) => {
  const { request, response } = golden.rpcs[key] ?? {}

  test('sends its golden request and reads its golden response', async () => {
    const { calls, sent } = endpoint()
    const result = sendRpc(calls, '2-d', { name, args: args as RpcRequest<RpcName> }, 1_000)
    const [own] = sent as [Buffer]
    expect(request, `request: ${own.toString('base64')}`).toBeDefined()
    expect(deserialize(own)).toEqual([...deserialize(frame(request)).slice(0, 4), LATEST_VERSION])
    if (response === undefined) expect.fail(`response: ${(await endpoint(answer).respondTo(own)).toString('base64')}`)
    calls.receive('2-d', frame(response))
    expect(await result).toEqual({ answer, index: 9 })
  })

  test('reads its golden request and sends its golden response', async () => {
    const { served, respondTo } = endpoint(answer)
    expect((await respondTo(frame(request))).toString('base64')).toBe(response)
    expect(served).toEqual([{ name, args }])
  })
})

test('an unknown RPC is rejected as unsupported', async () => {
  const response = await endpoint().respondTo(pack(['call', 1, 'fromTheFuture', [], 7]))
  expect(deserialize(response)).toEqual(['error', 1, 'UNSUPPORTED_VERSION', expect.any(String), LATEST_VERSION])
})

test('an RPC that a controller of version 0 does not know fails at once, without a retry', async () => {
  const { calls, sent } = endpoint()
  const route = new CommandRoute({
    clock: new ManualClock(),
    isLocalController: () => false,
    leader: () => '2-d',
    call: (to, name, args, timeoutMs) => sendRpc(calls, to, { name, args }, timeoutMs),
    reached: async () => {},
    timeoutMs: () => 30_000
  })
  const local = { raiseVersion: async (_request: { version: number; validateOnly: boolean }) => ({ errorCode: 0 }) }
  const raised = route.wrap(local, ['raiseVersion']).raiseVersion({ version: 1, validateOnly: false })
  calls.receive('2-d', pack(['error', 1, 'NOT_CONTROLLER', 'this version does not know raiseVersion']))
  await expect(raised).rejects.toMatchObject({ errorName: 'UNSUPPORTED_VERSION', message: /broker 2 .* upgrade it/ })
  expect(sent).toHaveLength(1)
})

test('a malformed request is rejected before its handler runs, and the error names the field', async () => {
  const { served, respondTo } = endpoint()
  const response = await respondTo(pack(['call', 1, 'noteRoom', [{ nodeId: '1', isFull: true }]]))
  expect(deserialize(response).slice(2, 4)).toEqual(['INVALID_REQUEST', 'nodeId: expected a number, found string'])
  expect(served).toEqual([])
})

test('decoding any value as any request succeeds or throws ShapeMismatch', async () => {
  const values = fc.array(fc.anything({ withMap: true, withSet: true }))
  await fc.assert(
    fc.property(fc.constantFrom(...Object.values(RPCS)), values, ({ request }, value) => {
      try {
        expect(request.convert(value, 'decode')).toBeInstanceOf(Array)
      } catch (error) {
        expect(error).toBeInstanceOf(ShapeMismatch)
      }
    })
  )
})

test('a renamed field keeps its wire name, and an undeclared field is preserved', () => {
  const shape = struct({ newName: named('oldName', number) })
  expect(shape.convert({ newName: 1, later: 2 }, 'encode')).toEqual({ oldName: 1, later: 2 })
  expect(shape.convert({ oldName: 1, later: 2 }, 'decode')).toEqual({ newName: 1, later: 2 })
})

test('metadata of a newer protocol version is reported as newer, not as corrupt', () => {
  const codec = new RecordCodec()
  const bytes = codec.encodeAll([{ type: 'protocol-version', version: LATEST_VERSION + 1 }])
  expect(() => codec.decodeAll(bytes)).toThrow(NewerMetadata)
  expect(() => codec.decodeAll(bytes)).toThrow('Start this broker with the newer release')
})
