// Updates the topics that a group's regular expressions match when subscriptions or topics change.

import type { GroupRecord } from '@streambus/protocol/group-records'
import { nothing } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { ProtocolContext } from '../group-context.ts'
import type { ConsumerGroup, ResolvedRegex } from './consumer-group.ts'
import type { ConsumerMember } from './consumer-member.ts'
import { epochRecord, regexTombstone } from './consumer-records.ts'
import { type IsVisible, PatternMatching } from './subscription-regex.ts'
import { metadataHash, type Regexes, subscribedNames } from './subscriptions.ts'

export interface RegexOptions extends ProtocolContext<ConsumerGroup> {
  /** Called when the group epoch is bumped because the matching topics have changed. */
  readonly onEpochBump: (group: ConsumerGroup, nowMs: number) => void
}

/** The effect of one heartbeat on the group's resolved regexes. */
export interface RegexRefreshResult {
  readonly records: readonly GroupRecord[]
  /** The resolved regexes after `records` are applied. */
  readonly regexes: Regexes
  readonly isChanged: boolean
}

/** The minimum interval between refreshes, as in Kafka. A new regex is resolved immediately. */
const REFRESH_MIN_MS = 10_000
/** The poll interval while the regex compiler is loading. */
const LOAD_POLL_MS = 20

interface RefreshProgress {
  readonly pendingMatching: PatternMatching | null
  readonly isVisible: IsVisible
  readonly nowMs: number
}

interface CompletedRefresh {
  readonly version: number
  readonly atMs: number
}

/**
 * Resolves a group's regexes when a member adds a new one, or when topics or ACLs change. More than a few hundred
 * topics are matched over several event loop turns. As in Kafka, the ACLs of the member that triggers the refresh apply
 * to the whole group.
 */
export class RegexRefresh {
  readonly #options: RegexOptions
  readonly #lastRefresh = new WeakMap<ConsumerGroup, CompletedRefresh>()
  readonly #refreshingGroups = new Set<string>()

  constructor(options: RegexOptions) {
    this.#options = options
  }

  /** Refreshes the regexes during a heartbeat. `members` already includes the heartbeat's changes. */
  step(
    group: ConsumerGroup,
    members: ReadonlyMap<string, ConsumerMember>,
    { nowMs, isVisible = () => true }: { readonly nowMs: number; readonly isVisible?: IsVisible | undefined }
  ): RegexRefreshResult {
    const regexTexts = subscribedRegexes(members)
    const records = unusedRegexTombstones(group, regexTexts)
    const skipsRefresh = this.#refreshingGroups.has(group.groupId) || !this.#isDue(group, regexTexts, nowMs)
    if (regexTexts.size === 0 || skipsRefresh) return { records, regexes: group.regexes, isChanged: false }
    const matching = this.#startMatching(regexTexts, isVisible)
    if (matching !== null && matching.advance()) {
      const changedRegexes = this.#resolve(group, matching, nowMs)
      for (const [text, regex] of changedRegexes) records.push(regexRecord(group.groupId, text, regex))
      return { records, regexes: new Map([...group.regexes, ...changedRegexes]), isChanged: changedRegexes.length > 0 }
    }
    this.#refreshingGroups.add(group.groupId)
    this.#scheduleNextStep(group.groupId, matching, isVisible)
    return { records, regexes: group.regexes, isChanged: false }
  }

  /** Whether the regex `text` needs no refresh. An empty string means that the member has no regex. */
  isUpToDate(group: ConsumerGroup, text: string, nowMs: number): boolean {
    return text === '' || (group.regexes.has(text) && !this.#isOutdated(group, nowMs))
  }

  #isDue(group: ConsumerGroup, regexTexts: ReadonlySet<string>, nowMs: number): boolean {
    for (const text of regexTexts) if (!group.regexes.has(text)) return true
    return this.#isOutdated(group, nowMs)
  }

  #isOutdated(group: ConsumerGroup, nowMs: number): boolean {
    const lastRefresh = this.#lastRefresh.get(group)
    if (lastRefresh === undefined) return true
    return lastRefresh.version !== this.#version && nowMs - lastRefresh.atMs >= REFRESH_MIN_MS
  }

  get #version(): number {
    const { topicsVersion, acls } = this.#options.topics
    return topicsVersion + acls.version
  }

  /** Starts matching the regexes against all topics. Returns null while the regex compiler is loading. */
  #startMatching(regexTexts: ReadonlySet<string>, isVisible: IsVisible): PatternMatching | null {
    const { patterns, topics } = this.#options
    const { compile } = patterns
    if (compile === null) {
      void patterns.load()
      return null
    }
    const names = Array.from(topics.topics(), ({ name }) => name)
    return new PatternMatching({ texts: regexTexts, names, version: this.#version, compile, isVisible })
  }

  #scheduleNextStep(groupId: string, matching: PatternMatching | null, isVisible: IsVisible): void {
    const delayMs = matching === null ? LOAD_POLL_MS : 0
    this.#options.timers.set(`regex ${groupId}`, delayMs, nowMs =>
      this.#continueRefresh(groupId, { pendingMatching: matching, isVisible, nowMs })
    )
  }

  #continueRefresh(groupId: string, { pendingMatching, isVisible, nowMs }: RefreshProgress): GroupResult {
    const { find, onEpochBump, topics } = this.#options
    const group = find(groupId)
    const regexTexts = group === undefined ? new Set<string>() : subscribedRegexes(group.members)
    const matching = pendingMatching ?? this.#startMatching(regexTexts, isVisible)
    if (group !== undefined && (matching === null || !matching.advance())) {
      this.#scheduleNextStep(groupId, matching, isVisible)
      return nothing()
    }
    this.#refreshingGroups.delete(groupId)
    if (group === undefined || matching === null) return nothing()
    const changedRegexes = this.#resolve(group, matching, nowMs).filter(([text]) => regexTexts.has(text))
    if (changedRegexes.length === 0) return nothing()
    const regexes = new Map([...group.regexes, ...changedRegexes])
    const hash = metadataHash(subscribedNames(group.members.values(), regexes), topics)
    const records = changedRegexes.map(([text, regex]) => regexRecord(groupId, text, regex))
    records.push(epochRecord(groupId, group.epoch + 1, hash))
    onEpochBump(group, nowMs)
    return { records, response: undefined }
  }

  /** Returns the regexes whose matching topics have changed. */
  #resolve(
    group: ConsumerGroup,
    { matchesByPattern, version }: PatternMatching,
    nowMs: number
  ): [string, ResolvedRegex][] {
    const changedRegexes: [string, ResolvedRegex][] = []
    for (const [text, topics] of matchesByPattern) {
      const previousTopics = group.regexes.get(text)?.topics
      const isSame = previousTopics?.length === topics.length && previousTopics.every((name, i) => name === topics[i])
      if (!isSame) changedRegexes.push([text, { topics, version, resolvedMs: nowMs }])
    }
    // Mark the refresh as done only if nothing changed: if writing a change fails, the next heartbeat must refresh
    // again.
    if (changedRegexes.length === 0) this.#lastRefresh.set(group, { version, atMs: nowMs })
    return changedRegexes
  }
}

/** Builds tombstones for the regexes that no member subscribes to. */
export function unusedRegexTombstones(group: ConsumerGroup, regexTexts: ReadonlySet<string>): GroupRecord[] {
  return [...group.regexes.keys()]
    .filter(text => !regexTexts.has(text))
    .map(text => regexTombstone(group.groupId, text))
}

export function subscribedRegexes(members: ReadonlyMap<string, ConsumerMember>): Set<string> {
  const regexTexts = new Set<string>()
  for (const { subscribedRegex } of members.values()) if (subscribedRegex !== '') regexTexts.add(subscribedRegex)
  return regexTexts
}

function regexRecord(groupId: string, regularExpression: string, regex: ResolvedRegex): GroupRecord {
  const { topics, version, resolvedMs: timestamp } = regex
  return { kind: 'regex', groupId, regularExpression, value: { topics, version, timestamp } }
}
