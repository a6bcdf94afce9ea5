// Runs one fuzz test against a new broker, and checks its responses, its memory and its data.
import { freePort, SeededPrng } from '@streambus/testkit'
import { brokenRecords } from './broken-batches.ts'
import { ControlClient, type State } from './control.ts'
import {
  type FuzzFrame,
  isValidButDisruptive,
  needsAuthentication,
  nextFrame,
  PRE_AUTH_SHAPES,
  SHAPES,
  truncated,
  wellFormed
} from './frames.ts'
import { Lane, type Outcome } from './lane.ts'
import { ProbedBroker } from './system.ts'
import type { Vocabulary } from './values.ts'

const LANES = 8
/** The default time in which the broker must respond or close the connection. */
const RESPONSE_MS_MAX = 1000
const PING_EVERY_MS = 100
/** The frames sent before the heap is first measured, so that code is compiled and caches are filled. */
const WARM_UP_FRAMES = 1500

interface Address {
  readonly host: string
  readonly port: number
}

export interface FuzzOptions {
  readonly seed: number
  readonly frames: number
  /** Also truncates one request of each API and version at every byte. */
  readonly everyByte: boolean
  readonly answerMsMax?: number
  /** Sends the frames to a SASL listener, without authenticating. */
  readonly isBeforeLogin?: boolean
  /** Called about once a second. */
  readonly onProgress?: (sent: number) => void
}

export interface FuzzReport {
  readonly seed: number
  readonly sent: number
  readonly outcomes: Readonly<Record<Outcome, number>>
  /** The first few frames that hung or found no broker, with their bytes in hex. */
  readonly faults: readonly string[]
  readonly heapGrowthBytes: number
  /** Longest wait of the well-behaved client. */
  readonly controlMsMax: number
  readonly before: State
  readonly after: State
  readonly isAlive: boolean
  /** The internal errors that the broker logged. */
  readonly bugs: readonly string[]
}

const FAULTS_SHOWN = 10

/** The same seed sends the same frames. Only their order varies, because the connections run concurrently. */
export async function fuzz(options: FuzzOptions): Promise<FuzzReport> {
  // Auto-creation is off, so any new topic after the run is a fault.
  const plainAddress = await freeAddress()
  const saslAddress = await freeAddress()
  const { isBeforeLogin = false } = options
  const system = await ProbedBroker.start({
    config: {
      'auto.create.topics.enable': 'false',
      'connection.failed.authentication.delay.ms': '0',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      listeners: `PLAINTEXT://127.0.0.1:${plainAddress.port},SASL_PLAINTEXT://127.0.0.1:${saslAddress.port}`
    }
  })
  const target = isBeforeLogin ? saslAddress : plainAddress
  const control = new ControlClient(plainAddress)
  try {
    await control.prepare()
    const before = await control.state()
    const tally = new Tally(isBeforeLogin)
    const source = framesOf(options, vocabularyOf(control))
    const answerMsMax = options.answerMsMax ?? RESPONSE_MS_MAX
    await sendFrames(system, take(source, WARM_UP_FRAMES), { target, tally, answerMsMax })
    const warmBytes = await system.liveBytes()
    const watch = watchControl(control)
    const progress = setInterval(() => options.onProgress?.(tally.sent), 1000)
    await sendFrames(system, source, { target, tally, answerMsMax })
    clearInterval(progress)
    const controlMsMax = await watch.stop()
    const isAlive = system.broker.isRunning
    return {
      seed: options.seed,
      sent: tally.sent,
      outcomes: tally.outcomes,
      faults: tally.faults,
      heapGrowthBytes: (await system.liveBytes()) - warmBytes,
      controlMsMax,
      before,
      after: await control.state(),
      isAlive,
      bugs: system.bugs
    }
  } catch (error) {
    const outputTail = system.broker.output.slice(-3000)
    throw new Error(`seed ${options.seed}: ${(error as Error).message}; the broker printed:\n${outputTail}`, {
      cause: error
    })
  } finally {
    control.close()
    await system.broker.stop()
  }
}

async function freeAddress(): Promise<Address> {
  return { host: '127.0.0.1', port: await freePort() }
}

function vocabularyOf(control: ControlClient): Vocabulary {
  const illegalTopic = '//fuzz//'.repeat(3)
  return { topic: control.topic, topicId: control.topicId, illegalTopic, records: brokenRecords }
}

class Tally {
  sent = 0
  readonly outcomes: Record<Outcome, number> = { answered: 0, closed: 0, hung: 0, refused: 0 }
  readonly faults: string[] = []
  readonly #isBeforeLogin: boolean

  constructor(isBeforeLogin: boolean) {
    this.#isBeforeLogin = isBeforeLogin
  }

  add(frame: FuzzFrame, outcome: Outcome, responseCount: number): void {
    this.sent++
    this.outcomes[outcome]++
    const isServed = this.#isBeforeLogin && responseCount > 0 && needsAuthentication(frame)
    const isFault = outcome === 'hung' || outcome === 'refused' || isServed
    if (!isFault || this.faults.length >= FAULTS_SHOWN) return
    this.faults.push(
      `${isServed ? 'served without a name' : outcome}: ${frame.label}: ${frame.bytes.subarray(0, 2000).toString('hex')}`
    )
  }
}

function* framesOf(
  { seed, frames, everyByte, isBeforeLogin = false }: FuzzOptions,
  vocabulary: Vocabulary
): Generator<FuzzFrame> {
  const prng = new SeededPrng(seed)
  for (let index = 0; index < frames; index++) {
    const frame = nextFrame(index, prng, { ...vocabulary, shapes: isBeforeLogin ? PRE_AUTH_SHAPES : SHAPES })
    if (!isValidButDisruptive(frame)) yield frame
  }
  if (!everyByte) return
  for (const shape of SHAPES) {
    const whole = wellFormed(shape, prng, vocabulary)
    for (let at = 1; at < whole.length - 4; at++) {
      const label = `${shape.api.name} v${shape.version}, cut at ${at}`
      const frame = { bytes: truncated(whole, at), label, isOpenEnded: false }
      if (!isValidButDisruptive(frame)) yield frame
    }
  }
}

function* take<T>(source: Iterator<T>, count: number): Generator<T> {
  for (let taken = 0; taken < count; taken++) {
    const next = source.next()
    if (next.done === true) return
    yield next.value
  }
}

/** Sends the frames over concurrent connections, one frame at a time on each. */
async function sendFrames(
  system: ProbedBroker,
  source: Iterator<FuzzFrame>,
  { target, tally, answerMsMax }: { readonly target: Address; readonly tally: Tally; readonly answerMsMax: number }
): Promise<void> {
  const run = async (): Promise<void> => {
    const lane = new Lane(target, answerMsMax)
    for (let next = source.next(); next.done !== true; next = source.next()) {
      if (!system.broker.isRunning) throw new Error(`the broker died at or shortly before: ${next.value.label}`)
      const outcome = await lane.send(next.value.bytes, next.value.isOpenEnded)
      tally.add(next.value, outcome, lane.answered.length)
    }
    lane.close()
  }
  await Promise.all(Array.from({ length: LANES }, run))
}

function watchControl(control: ControlClient): { stop(): Promise<number> } {
  let longestMs = 0
  const stopped = new AbortController()
  const watching = (async () => {
    while (!stopped.signal.aborted) {
      longestMs = Math.max(longestMs, await control.ping())
      await new Promise(resolve => setTimeout(resolve, PING_EVERY_MS))
    }
  })()
  // `stop` reports a failure. Until then it must not be an unhandled rejection.
  watching.catch(() => undefined)
  return {
    async stop() {
      stopped.abort()
      await watching
      return longestMs
    }
  }
}

const HEAP_GROWTH_BYTES_MAX = 16 << 20

/** The failures in a report. Empty if the run has passed. */
export function failuresOf(report: FuzzReport): string[] {
  const failures = [...report.faults, ...report.bugs]
  if (!report.isAlive) failures.push('the broker ended')
  if (report.outcomes.answered === 0 || report.outcomes.closed === 0)
    failures.push('the run proves nothing: one-sided outcomes')
  if (report.heapGrowthBytes > HEAP_GROWTH_BYTES_MAX) failures.push(`the heap grew by ${report.heapGrowthBytes} bytes`)
  if (JSON.stringify(report.before) !== JSON.stringify(report.after)) {
    const { topics, endOffsets } = report.after
    failures.push(`state changed: topics ${topics.join(' ').slice(0, 300)}, end offsets ${endOffsets.join(' ')}`)
  }
  return failures.map(text => `seed ${report.seed}: ${text}`)
}
