// Turns the observations of successive rounds into incidents: applies hold times, and lists findings under causes.
import { holdMsOf, LOST_BROKER, traitsOf } from './causes.ts'
import { Episodes } from './episodes.ts'
import { explainer, isFailoverStall } from './explanations.ts'
import {
  endedFinding,
  type Finding,
  type Incident,
  identityOf,
  incidentKeyOf,
  isInfrastructure,
  isReader,
  type Observation
} from './finding.ts'

const FINDINGS_PER_CAUSE_MAX = 100
/**
 * The diagnosis must fit into one RPC, and an id can have 32 KiB. So each NAME_LENGTH characters of a subject's name
 * count as one more finding, up to NAME_WEIGHT_MAX: a name of 1,000 characters counts as four.
 */
const NAME_LENGTH = 256
const NAME_WEIGHT_MAX = 25
/** The number of topics that a reported finding about the cluster or a broker lists. */
const TOPICS_MAX = 100
/** A reported finding closes when it has not been observed for this long. */
const CLOSE_MS = 15_000
/** Replaces CLOSE_MS while a finding's consequences last, or a failover may have interrupted its observation. */
const SLOW_CLOSE_MS = 75_000
/** The longest hold time of a finding with a critical consequence. */
const CRITICAL_HOLD_MS = 40_000
/** After a cause that was too brief to be reported, its consequences get this long to end before they are reported. */
const RECOVERY_MS = 15_000
/** Findings that begin within this time count as simultaneous. */
const TOGETHER_MS = 60_000
/**
 * A lost broker explains a reader's stall only if the stall is first observed within this range after the loss. A stall
 * takes 30 s to show, so one that shows after 10 s began before the loss. By `max`, the clients' requests to that
 * broker have timed out.
 */
const FAILOVER_STALL_MS = { min: 15_000, max: 90_000 }
/** A stall that lasts this long after the loss of a broker has another cause. */
const FAILOVER_STALL_END_MS = 300_000
const SUBJECT_ORDER = ['cluster', 'broker', 'topic', 'transaction', 'group', 'queue', 'client']

/** Times are monotonic, except for `sinceMs`. */
interface Entry {
  finding: Observation
  readonly sinceMs: number
  firstSeenMs: number
  lastSeenMs: number
  /** When this finding last had to wait for a cause that is not reported yet. */
  deferredMs: number
  /** The first cause for which it waited. */
  deferrer?: Entry
  isOpen: boolean
  /** True if the finding is no longer observed, and stays open only because its reader has another problem. */
  isSustained?: boolean
  parent: Entry | null
}

export interface RoundTime {
  readonly monotonicMs: number
  readonly wallMs: number
}

export class IncidentTracker {
  readonly #entries = new Map<string, Entry>()
  /** The unreported findings of brokers that have stopped reporting. Their hold times continue when they recur. */
  readonly #interrupted = new Map<string, Entry>()
  readonly #episodes = new Episodes()
  #hints: Finding[] = []

  /** The hints of the latest round that are part of no incident. */
  get hints(): readonly Finding[] {
    return this.#hints
  }

  /** Continues from another broker's incidents, so that they keep their identity after a controller failover. */
  adopt(incidents: readonly Incident[], { monotonicMs, wallMs }: RoundTime): void {
    this.#entries.clear()
    this.#episodes.adopt(incidents, monotonicMs)
    for (const { consequences, sinceMs, ...cause } of incidents) {
      const times = { sinceMs, firstSeenMs: monotonicMs - (wallMs - sinceMs), lastSeenMs: monotonicMs }
      let parent: Entry | null = null
      for (const finding of [cause, ...consequences]) {
        const entry: Entry = { ...times, finding, deferredMs: -Infinity, isOpen: true, parent }
        this.#entries.set(identityOf(finding), entry)
        parent ??= entry
      }
    }
  }

  /**
   * Records one round, and returns the incidents, the most urgent first. `isUncertain` says whether a finding may still
   * hold although it was not observed.
   */
  update(observations: readonly Observation[], time: RoundTime, isUncertain: (f: Finding) => boolean): Incident[] {
    const nowMs = time.monotonicMs
    for (const [identity, reports] of Map.groupBy(observations, identityOf)) {
      this.#observe(identity, reports.reduce(merge), time)
    }
    this.#sustainReaders(nowMs)
    this.#interrupt(observations, nowMs, isUncertain)
    this.#close(nowMs, isUncertain)
    const entries = [...this.#entries.values()]
    const formerRoots = new Set(entries.filter(({ isOpen, parent }) => isOpen && parent === null))
    const formerParents = new Map(entries.map(each => [each, each.parent]))
    link(entries)
    for (const entry of entries) {
      const former = formerParents.get(entry)
      // A finding about the cluster that outlasts its cause waits for its next cause, such as a planned restart.
      const hasLostCause = former && entry.finding.subject.kind === 'cluster' && !entries.includes(former)
      if (hasLostCause && entry.parent?.isOpen === false) entry.isOpen = false
      openIfDue(entry, nowMs)
    }
    this.#closeReplacedVerdicts(nowMs)
    this.#closeHarmless()
    const openEntries = [...this.#entries.values()].filter(({ isOpen }) => isOpen)
    linkOpen(openEntries, formerParents, nowMs)
    linkSimultaneous(openEntries, formerRoots)
    const families = Map.groupBy(openEntries, entry => ancestorsOf(entry).at(-1) ?? entry)
    const incidents = Array.from(families, ([root, family]) => incidentOf(root, family, nowMs))
    const hints = entries.filter(each => each.finding.isHint === true && !each.isOpen && hasLasted(each, nowMs))
    this.#hints = hints.map(each => reported(each, nowMs)).sort(byUrgency)
    return this.#episodes.update(incidents, nowMs).sort(byUrgency)
  }

  #observe(identity: string, finding: Observation, { monotonicMs, wallMs }: RoundTime): void {
    const known = this.#entries.get(identity)
    if (known === undefined) {
      const sinceMs = wallMs - (finding.lastedMs ?? 0)
      const former = this.#interrupted.get(identity)
      const firstSeenMs = monotonicMs - (former === undefined ? 0 : former.lastSeenMs - former.firstSeenMs)
      const times = { sinceMs: former?.sinceMs ?? sinceMs, firstSeenMs, lastSeenMs: monotonicMs, deferredMs: -Infinity }
      this.#interrupted.delete(identity)
      this.#entries.set(identity, { ...times, finding, isOpen: false, parent: null })
    } else {
      // A shorter hold time starts from zero. A broker that fails 4 min into a planned restart, for which the hold time
      // is 5 min, still gets the full 10 s of a failure.
      if (!known.isOpen && holdOf(finding) < holdOf(known.finding)) known.firstSeenMs = monotonicMs
      // A reader whose problem has shrunk to waiting records has not recovered, so its finding stays harmful.
      const isLasting = known.isOpen && isReader(finding) && !isHarmless(known.finding) && finding.isHint !== true
      known.finding = isLasting ? { ...finding, needsConsequence: false } : finding
      known.isSustained = false
      known.lastSeenMs = monotonicMs
    }
  }

  /** Keeps a reader's open findings open while it has another finding that is not reported, such as waiting records. */
  #sustainReaders(nowMs: number): void {
    const readers = [...this.#entries.values()].filter(({ finding }) => isReader(finding) && finding.isHint !== true)
    for (const own of Map.groupBy(readers, ({ finding }) => incidentKeyOf(finding)).values()) {
      const current = own.filter(({ lastSeenMs }) => lastSeenMs === nowMs)
      if (current.length === 0 || current.some(({ isOpen }) => isOpen)) continue
      for (const each of own.filter(({ isOpen }) => isOpen))
        Object.assign(each, { lastSeenMs: nowMs, isSustained: true })
    }
  }

  /** Closes a reader's former findings as soon as it has a new one, so that its incident shows the current cause. */
  #closeReplacedVerdicts(nowMs: number): void {
    const readers = [...this.#entries.values()].filter(({ finding, isOpen }) => isReader(finding) && isOpen)
    for (const own of Map.groupBy(readers, ({ finding }) => incidentKeyOf(finding)).values()) {
      const former = own.filter(({ lastSeenMs, isSustained }) => lastSeenMs !== nowMs || isSustained === true)
      const verdicts = own.filter(each => !former.includes(each) && traitsOf(each.finding.cause).isOutcome !== true)
      const newestMs = Math.max(...verdicts.map(({ firstSeenMs }) => firstSeenMs))
      for (const each of former) if (each.firstSeenMs < newestMs) this.#entries.delete(identityOf(each.finding))
    }
  }

  /** Closes the hints and other harmless findings whose incident no longer has a harmful one. */
  #closeHarmless(): void {
    const open = [...this.#entries.values()].filter(({ isOpen }) => isOpen)
    const harms = open.filter(({ finding }) => !isHarmless(finding))
    const roots = new Set(harms.map(each => ancestorsOf(each).findLast(({ isOpen }) => isOpen) ?? each))
    for (const entry of open) entry.isOpen = roots.has(entry) || ancestorsOf(entry).some(each => roots.has(each))
  }

  /**
   * Saves the progress of a hold time while a broker does not report. A slow disk can get its broker fenced again and
   * again, and would otherwise never be observed for its whole hold time.
   */
  #interrupt(observations: readonly Observation[], nowMs: number, isUncertain: (finding: Finding) => boolean): void {
    const lost = new Set(observations.filter(({ cause }) => LOST_BROKER.includes(cause)).map(each => each.subject.name))
    for (const [identity, entry] of this.#entries) {
      const { isOpen, lastSeenMs, finding } = entry
      if (!isOpen && lastSeenMs !== nowMs && finding.subject.kind === 'broker') this.#interrupted.set(identity, entry)
    }
    for (const [identity, { finding, lastSeenMs }] of this.#interrupted) {
      const isSilent = !LOST_BROKER.includes(finding.cause) && (lost.has(finding.subject.name) || isUncertain(finding))
      if (!isSilent || nowMs - lastSeenMs >= SLOW_CLOSE_MS) this.#interrupted.delete(identity)
    }
  }

  #close(nowMs: number, isUncertain: (finding: Finding) => boolean): void {
    const observed = [...this.#entries.values()].filter(({ isOpen, lastSeenMs }) => isOpen && lastSeenMs === nowMs)
    const withConsequences = new Set(observed.flatMap(ancestorsOf))
    for (const [identity, entry] of this.#entries) {
      if (entry.lastSeenMs === nowMs) continue
      const root = ancestorsOf(entry).at(-1) ?? entry
      const closeMs = withConsequences.has(entry) || isUncertain(root.finding) ? SLOW_CLOSE_MS : CLOSE_MS
      // A consequence that has ended closes with its cause, or it would briefly become an incident.
      const lastSeenMs = withConsequences.has(root) ? entry.lastSeenMs : Math.min(entry.lastSeenMs, root.lastSeenMs)
      if (!entry.isOpen || nowMs - lastSeenMs >= closeMs) this.#entries.delete(identity)
    }
  }
}

/** Combines what two brokers observed about the same subject. */
function merge(a: Observation, b: Observation): Observation {
  return {
    ...(isCritical(b) && !isCritical(a) ? b : a),
    evidence: [...new Set([...a.evidence, ...b.evidence])],
    ...((a.withoutFacts ?? b.withoutFacts) && { withoutFacts: a.withoutFacts ?? b.withoutFacts }),
    brokers: [...new Set([...a.brokers, ...b.brokers])],
    topics: [...new Set([...a.topics, ...b.topics])]
  }
}

/** Sets each entry's parent: the entry that explains it best. `entries` is in the order of first observation. */
function link(entries: readonly Entry[]): void {
  const explanationsOf = explainer(entries)
  for (const entry of entries) {
    const { finding, parent } = entry
    // A stall keeps its cause without `fitsInTime`, because `adopt` has lost the time of its first observation.
    const keepsCause = parent?.isOpen && isFailoverStall(parent.finding, finding) && !outlastsFailover(entry, parent)
    if (keepsCause && entries.includes(parent)) continue
    const candidates = explanationsOf(entry).filter(cause => fitsInTime(entry, cause))
    const current = candidates.find(each => each === parent && each.isOpen)
    entry.parent = current ?? candidates.find(({ isOpen }) => isOpen) ?? candidates[0] ?? null
  }
}

/**
 * Links the open entries to each other. A finding about the cluster, such as `under-replicated`, gets a new cause with
 * each broker of a rolling restart. Between two causes it keeps the former one, or it would briefly be an incident.
 */
function linkOpen(entries: readonly Entry[], formerParents: ReadonlyMap<Entry, Entry | null>, nowMs: number): void {
  const betweenCauses = entries.filter(
    ({ finding, parent, lastSeenMs }) =>
      finding.subject.kind === 'cluster' && (parent?.isOpen === false || lastSeenMs !== nowMs)
  )
  link(entries)
  for (const entry of betweenCauses) entry.parent ??= entries.find(each => each === formerParents.get(entry)) ?? null
}

function outlastsFailover(stall: Entry, loss: Entry): boolean {
  return stall.lastSeenMs - loss.firstSeenMs > FAILOVER_STALL_END_MS
}

/** False if a client's problem began too early or too late to be the consequence of a problem elsewhere. */
function fitsInTime(entry: Entry, cause: Entry): boolean {
  const { finding, firstSeenMs } = entry
  const delayMs = firstSeenMs - cause.firstSeenMs
  const { min, max } = FAILOVER_STALL_MS
  if (isFailoverStall(cause.finding, finding))
    return delayMs >= min && delayMs <= max && !outlastsFailover(entry, cause)
  const isOwnProblem = finding.subject.kind === cause.finding.subject.kind
  return isOwnProblem || isInfrastructure(finding) || delayMs >= -TOGETHER_MS
}

/** Makes one incident of the same problem on several brokers, or of several slow clients, if it began together. */
function linkSimultaneous(entries: readonly Entry[], formerRoots: ReadonlySet<Entry>): void {
  const mayBeShared = ({ subject, cause }: Finding): boolean => subject.kind === 'broker' || cause === 'requests-slow'
  const candidates = entries.filter(({ finding, parent }) => parent === null && mayBeShared(finding))
  const roots: Entry[] = []
  for (const entry of candidates.sort((a, b) => Number(formerRoots.has(b)) - Number(formerRoots.has(a)))) {
    const isSimultaneous = ({ finding, firstSeenMs }: Entry): boolean =>
      finding.cause === entry.finding.cause && Math.abs(firstSeenMs - entry.firstSeenMs) <= TOGETHER_MS
    entry.parent = roots.find(isSimultaneous) ?? null
    if (entry.parent === null) roots.push(entry)
  }
}

function ancestorsOf({ parent }: Entry): Entry[] {
  return parent === null ? [] : [parent, ...ancestorsOf(parent)]
}

/** Opens a finding after its hold time. A consequence waits for its cause, or it would page as an incident first. */
function openIfDue(entry: Entry, nowMs: number): void {
  if (entry.isOpen || entry.finding.needsConsequence === true) return
  const ancestors = ancestorsOf(entry)
  const limitMs = isCritical(entry.finding) ? CRITICAL_HOLD_MS : Infinity
  const isDue = (each: Entry): boolean =>
    each.isOpen || (nowMs - each.deferredMs >= RECOVERY_MS && hasLasted(each, nowMs, limitMs))
  const root = ancestors.at(-1)
  if (entry.finding.isHint === true) entry.isOpen = entry.parent?.isOpen === true
  else if (root === undefined) entry.isOpen = isDue(entry)
  else if (!isDue(root) && entry.parent?.isOpen !== true) defer(entry, root, nowMs)
  else if (hasLasted(entry, nowMs, entry.finding.holdMs ?? 0))
    for (const each of [entry, ...ancestors]) each.isOpen = true
}

function holdOf({ holdMs, cause }: Observation): number {
  return holdMs ?? holdMsOf(cause)
}

function hasLasted({ finding, firstSeenMs }: Entry, nowMs: number, limitMs = Infinity): boolean {
  return nowMs - firstSeenMs >= Math.min(limitMs, holdOf(finding))
}

function isHarmless({ needsConsequence, isHint }: Observation): boolean {
  return needsConsequence === true || isHint === true
}

/**
 * Makes a finding wait for a cause that is not reported yet. A client's finding waits only for its first such cause,
 * because a cause that comes and goes would otherwise hide it forever.
 */
function defer(entry: Entry, cause: Entry, nowMs: number): void {
  entry.deferrer ??= cause
  if (entry.deferrer === cause || isInfrastructure(entry.finding)) entry.deferredMs = nowMs
}

function incidentOf(root: Entry, family: readonly Entry[], nowMs: number): Incident {
  const cause = reported(root, nowMs)
  const consequences = family.flatMap(each => (each === root ? [] : reported(each, nowMs))).sort(byUrgency)
  const severity = consequences.some(isCritical) ? 'critical' : cause.severity
  const sameCause = [cause, ...consequences].filter(each => each.cause === cause.cause)
  const brokers = [...new Set(sameCause.flatMap(each => each.brokers))]
  return { ...cause, severity, brokers, sinceMs: root.sinceMs, consequences }
}

function reported({ finding: observation, lastSeenMs }: Entry, nowMs: number): Finding {
  const { holdMs: _, needsConsequence: __, lastedMs: ___, isOver: ____, ...finding } = observation
  const limited = isInfrastructure(finding) ? { ...finding, topics: finding.topics.slice(0, TOPICS_MAX) } : finding
  return lastSeenMs === nowMs ? limited : endedFinding(limited)
}

function isCritical({ severity }: Finding): boolean {
  return severity === 'critical'
}

function byUrgency(a: Finding, b: Finding): number {
  return (
    Number(isCritical(b)) - Number(isCritical(a)) ||
    SUBJECT_ORDER.indexOf(a.subject.kind) - SUBJECT_ORDER.indexOf(b.subject.kind) ||
    (identityOf(a) < identityOf(b) ? -1 : 1)
  )
}

/** Keeps the most urgent findings of each cause, so that a flood of one cause cannot displace another. */
export function limitPerCause(all: readonly Observation[]): { findings: Observation[]; omitted: number } {
  const findings: Observation[] = []
  let omitted = 0
  for (const list of Map.groupBy(all, ({ cause }) => cause).values()) {
    let count = 0
    for (const each of list.sort((a, b) => Number(isHarmless(a)) - Number(isHarmless(b)) || byUrgency(a, b))) {
      if (count < FINDINGS_PER_CAUSE_MAX) findings.push(each)
      else if (!isHarmless(each)) omitted++
      count += Math.min(NAME_WEIGHT_MAX, 1 + Math.floor(each.subject.name.length / NAME_LENGTH))
    }
  }
  return { findings, omitted }
}
