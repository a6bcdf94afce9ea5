// Generates request frames for the fuzz test: valid, truncated, mutated, and with false lengths.
import {
  type AnyApi,
  apis,
  decodeRequestHeader,
  EncodeError,
  encodeRequestFrame,
  FRAME_LENGTH_BYTES,
  produceApi,
  WireReader
} from '@streambus/protocol'
import type { SeededPrng } from '@streambus/testkit'
import { isGoodBatch } from './broken-batches.ts'
import { type FieldRow, ValueMaker, type Vocabulary } from './values.ts'

/** The bytes to send, with a label for the report. */
export interface FuzzFrame {
  readonly bytes: Buffer
  readonly label: string
  /** The length prefix is wrong, so the broker may wait for more bytes. The sender then half-closes the socket. */
  readonly isOpenEnded: boolean
}

type AnyRequest = AnyApi & { readonly request: { readonly fields: readonly FieldRow[] } }

const ALL = Object.values(apis) as unknown as readonly AnyRequest[]
const WRONG_COUNTS = [-(2 ** 31), -2, -1, 0, 1, 0x7f, 0xffff, 0x7fffffff, 0x00ffffff, 0x80808080 | 0]

/** Every accepted version of every API. */
export const SHAPES: readonly { readonly api: AnyRequest; readonly version: number }[] = ALL.flatMap(api => {
  const { min, max } = api.accepted
  return Array.from({ length: max - min + 1 }, (_, index) => ({ api, version: min + index }))
})

/** The APIs allowed before authentication: SaslHandshake, ApiVersions, SaslAuthenticate. */
const PRE_AUTH_API_KEYS: ReadonlySet<number> = new Set([17, 18, 36])

/** SHAPES for a SASL listener: every second entry is an API that is allowed before authentication. */
export const PRE_AUTH_SHAPES = SHAPES.flatMap((shape, index) => {
  const served = SHAPES.filter(({ api }) => PRE_AUTH_API_KEYS.has(api.key))
  return [shape, served[index % served.length] as (typeof SHAPES)[number]]
})

/** Whether the frame's API requires authentication. */
export function needsAuthentication({ bytes }: FuzzFrame): boolean {
  return bytes.length >= 6 && !PRE_AUTH_API_KEYS.has(bytes.readInt16BE(FRAME_LENGTH_BYTES))
}

/** A length-prefixed request that follows its schema, with arbitrary values. */
export function wellFormed(shape: (typeof SHAPES)[number], prng: SeededPrng, vocabulary: Vocabulary): Buffer {
  const { api, version } = shape
  for (let attempt = 0; attempt < 50; attempt++) {
    const body = new ValueMaker(api.name, prng, vocabulary).struct(api.request.fields, version)
    const clientId = prng.pick([null, '', 'fuzz', 'ö'.repeat(100)])
    try {
      return Buffer.concat(encodeRequestFrame({ api, version, correlationId: prng.u32() | 0, clientId, body }))
    } catch (error) {
      if (!(error instanceof EncodeError)) throw error
    }
  }
  throw new Error(`no value of ${api.name} v${version} could be encoded in 50 attempts`)
}

/** Truncates the frame's body to `at` bytes, and corrects the length prefix. */
export function truncated(frame: Buffer, at: number): Buffer {
  const cut = Buffer.from(frame.subarray(0, FRAME_LENGTH_BYTES + at))
  cut.writeInt32BE(at, 0)
  return cut
}

type Mutate = (frame: Buffer, prng: SeededPrng) => Buffer

/** Changes to the frame's body. The length prefix is corrected afterwards. */
const MUTATIONS: Readonly<Record<string, Mutate>> = {
  'as it is': frame => frame,
  truncated: (frame, prng) => truncated(frame, 1 + prng.below(frame.length - FRAME_LENGTH_BYTES)),
  'four bytes lie': (frame, prng) =>
    overwritten(frame, prng, 4, (bytes, from) => bytes.writeInt32BE(prng.pick(WRONG_COUNTS), from)),
  'two bytes lie': (frame, prng) =>
    overwritten(frame, prng, 2, (bytes, from) => bytes.writeInt16BE(prng.pick([-1, -2, 0x7fff, -32_768]), from)),
  'a varint lies': (frame, prng) => overwritten(frame, prng, 5, (bytes, from) => prng.pick(VARINTS).copy(bytes, from)),
  'bits flipped': (frame, prng) => {
    const copy = Buffer.from(frame)
    for (let flips = 1 + prng.below(8); flips > 0; flips--) {
      const index = FRAME_LENGTH_BYTES + prng.below(copy.length - FRAME_LENGTH_BYTES)
      copy.writeUInt8(copy.readUInt8(index) ^ (1 << prng.below(8)), index)
    }
    return copy
  },
  'bytes inserted': (frame, prng) => spliced(frame, prng, Buffer.from(prng.bytes(1 + prng.below(16))), 0),
  'bytes removed': (frame, prng) => spliced(frame, prng, Buffer.alloc(0), 1 + prng.below(8)),
  'bytes behind the end': (frame, prng) => Buffer.concat([frame, prng.bytes(1 + prng.below(64))]),
  'a strange API or version': (frame, prng) => {
    const copy = Buffer.from(frame)
    copy.writeInt16BE(
      prng.pick([-32_768, -1, 4, 8, 11, 24, 68, 93, 1000, 32_767]),
      FRAME_LENGTH_BYTES + (prng.chance(0.5) ? 0 : 2)
    )
    return copy
  }
}
const MUTATION_NAMES = Object.keys(MUTATIONS)
const VARINTS = [
  [0xff, 0xff, 0xff, 0xff, 0x0f],
  [0xff, 0xff, 0xff, 0xff, 0xff],
  [0x80, 0x80, 0x80, 0x80, 0x08],
  [0x80, 0x80, 0x80, 0x80, 0x00]
].map(bytes => Buffer.from(bytes))

function overwritten(
  frame: Buffer,
  prng: SeededPrng,
  bytes: number,
  write: (copy: Buffer, from: number) => void
): Buffer {
  const spareBytes = frame.length - FRAME_LENGTH_BYTES - bytes
  if (spareBytes < 0) return frame
  const copy = Buffer.from(frame)
  write(copy, FRAME_LENGTH_BYTES + prng.below(spareBytes + 1))
  return copy
}

function spliced(frame: Buffer, prng: SeededPrng, insert: Buffer, remove: number): Buffer {
  const from = FRAME_LENGTH_BYTES + prng.below(frame.length - FRAME_LENGTH_BYTES)
  return Buffer.concat([frame.subarray(0, from), insert, frame.subarray(from + remove)])
}

/** Wrong length prefixes. Only with these can the broker not know where the frame ends. */
const WRONG_LENGTHS: readonly ((sent: number, prng: SeededPrng) => number)[] = [
  sent => sent + 1,
  (sent, prng) => sent + prng.below(100_000),
  () => 90_000_000,
  () => 2 ** 31 - 1,
  () => 0,
  () => -1,
  () => -(2 ** 31),
  (_sent, prng) => prng.u32() | 0
]

const FOREIGN: readonly Buffer[] = [
  'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n',
  'POST /topics HTTP/1.0\r\nContent-Length: 5\r\n\r\nhello',
  'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
  'SSH-2.0-OpenSSH_9.6\r\n',
  '\r\n\r\n',
  '*1\r\n$4\r\nPING\r\n',
  'PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n'
]
  .map(text => Buffer.from(text))
  // TLS: ClientHello, and an alert.
  .concat([Buffer.from('16030100c8010000c40303', 'hex'), Buffer.from('15030100020228', 'hex')])

/** The next frame of a run: mostly one API after the other with one mutation each. */
export function nextFrame(
  index: number,
  prng: SeededPrng,
  { shapes = SHAPES, ...vocabulary }: Vocabulary & { readonly shapes?: typeof SHAPES }
): FuzzFrame {
  if (prng.chance(0.03)) return { bytes: garbage(prng), label: 'garbage', isOpenEnded: true }
  if (prng.chance(0.02)) return { bytes: prng.pick(FOREIGN), label: 'another protocol', isOpenEnded: true }
  const shape = shapes[index % shapes.length] as (typeof SHAPES)[number]
  const frame = wellFormed(shape, prng, vocabulary)
  const where = `${shape.api.name} v${shape.version}`
  if (prng.chance(0.03)) {
    const lying = Buffer.from(frame)
    lying.writeInt32BE(prng.pick(WRONG_LENGTHS)(frame.length - FRAME_LENGTH_BYTES, prng), 0)
    return { bytes: lying, label: `${where}, the length lies`, isOpenEnded: true }
  }
  const name = prng.pick(MUTATION_NAMES)
  const mutated = withLength((MUTATIONS[name] as Mutate)(frame, prng))
  return { bytes: mutated, label: `${where}, ${name}`, isOpenEnded: mutated.length <= FRAME_LENGTH_BYTES }
}

function withLength(frame: Buffer): Buffer {
  const copy = Buffer.from(frame)
  copy.writeInt32BE(copy.length - FRAME_LENGTH_BYTES, 0)
  return copy
}

function garbage(prng: SeededPrng): Buffer {
  return Buffer.from(prng.bytes(1 + prng.below(300)))
}

const WAIT_MS_MAX = 300

/**
 * Whether a mutation has produced a valid request that waits long or changes state, such as one with a new topic name.
 * Such a frame proves nothing and is not sent.
 */
export function isValidButDisruptive({ bytes, isOpenEnded }: FuzzFrame): boolean {
  if (isOpenEnded) return false
  try {
    const reader = new WireReader(bytes.subarray(FRAME_LENGTH_BYTES))
    const { apiKey, apiVersion } = decodeRequestHeader(reader)
    const api = ALL.find(({ key }) => key === apiKey)
    if (api === undefined) return false
    if (api.name === 'Produce') {
      const partitions = produceApi.request.decode(reader, apiVersion).topicData.flatMap(topic => topic.partitionData)
      return partitions.some(({ records }) => records !== null && isGoodBatch(records))
    }
    const body = api.request.decode(reader, apiVersion) as Readonly<Record<string, unknown>>
    if (api.name === 'Fetch') return Number(body['maxWaitMs']) > WAIT_MS_MAX
    // With a valid session timeout, the join waits for other members that have disconnected.
    if (api.name === 'JoinGroup') return Number(body['sessionTimeoutMs']) >= SESSION_MS_MIN
    return CHANGING.has(api.name) && body['validateOnly'] === false
  } catch {
    return false
  }
}

/** `group.min.session.timeout.ms`. */
const SESSION_MS_MIN = 6_000
const CHANGING = new Set([
  'CreateTopics',
  'CreatePartitions',
  'AlterConfigs',
  'IncrementalAlterConfigs',
  'UpdateFeatures'
])
