// Remembers how each broker last stopped. The metadata does not: a restarting broker looks like a crashed one.
import { type BrokerLiveness, FAILURE_WINDOW_MS, REPEATS_MIN } from '@streambus/diagnosis'
import type { MetadataImage } from '../../metadata/image.ts'

interface History {
  state: BrokerLiveness['state']
  epoch: number
  host: string
  changedMs: number
  isCatchingUp: boolean
  failuresMs: number[]
  isStopping: boolean
  silentRounds: number
}

/** Every broker keeps this history, so a new active controller has it too. Times are monotonic. */
export class LivenessHistory {
  readonly #brokers = new Map<number, History>()

  /** Call after each metadata change. */
  observe(brokers: MetadataImage['brokers'], nowMs: number): void {
    for (const id of this.#brokers.keys()) if (!brokers.has(id)) this.#brokers.delete(id)
    for (const [id, { epoch, host, isFenced, isStopping }] of brokers) {
      const isLive = !isFenced && !isStopping
      const known = this.#brokers.get(id)
      if (known === undefined) {
        const state = isLive ? 'live' : 'stopped'
        const noHistory = { changedMs: -Infinity, isCatchingUp: false, failuresMs: [], silentRounds: 0 }
        this.#brokers.set(id, { ...noHistory, state, epoch, host, isStopping })
        continue
      }
      const hasFailed = known.state === 'live' && !isStopping && (isFenced || epoch !== known.epoch)
      if (hasFailed) known.failuresMs = [...known.failuresMs.filter(ms => nowMs - ms < FAILURE_WINDOW_MS), nowMs]
      known.epoch = epoch
      known.host = host
      known.isStopping = isStopping
      if (!hasFailed && isLive === (known.state === 'live')) continue
      known.state = isLive ? 'live' : hasFailed ? 'failed' : 'stopped'
      known.changedMs = nowMs
      known.isCatchingUp = true
    }
  }

  /** True for a starting broker, but also for one that crashed during its startup or before this history began. */
  seemsStarting(id: number): boolean {
    const history = this.#brokers.get(id)
    return history?.state === 'stopped' && !history.isStopping
  }

  /** Call once per round. A broker that seems to be starting has failed if it keeps not responding. */
  recordResponses(hasResponded: (id: number) => boolean): void {
    for (const [id, history] of this.#brokers) {
      history.silentRounds = this.seemsStarting(id) && !hasResponded(id) ? history.silentRounds + 1 : 0
      if (history.silentRounds >= REPEATS_MIN) history.state = 'failed'
    }
  }

  /** `outOfSync` has the brokers that are now outside an ISR. All others have caught up. */
  list(outOfSync: ReadonlySet<number>, nowMs: number): BrokerLiveness[] {
    return Array.from(this.#brokers, ([id, history]) => {
      history.isCatchingUp &&= outOfSync.has(id)
      const { host, state, changedMs, isCatchingUp, failuresMs } = history
      const failureAgesMs = failuresMs.map(ms => nowMs - ms).filter(ageMs => ageMs < FAILURE_WINDOW_MS)
      return { id, host, state, stateAgeMs: nowMs - changedMs, isCatchingUp, failureAgesMs }
    }).sort((a, b) => a.id - b.id)
  }
}
