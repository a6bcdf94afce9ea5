// The kinds of problems that block a promotion or a group's move, and the commands that their remedies name.
import { shellArguments, shellWord } from '@streambus/base/format'
import type { MirrorLink } from '../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../rpc/mirror/status-shapes.ts'

/** The resources that a promotion copies once more. */
export type CopiedResource = 'topic' | 'setting' | 'acl' | 'quota' | 'schema'

/**
 * tests/sim/cluster/mirror/advice/promotion.test.ts tests the remedy of each kind, and does not compile without one.
 */
export type MirrorBlockerKind =
  | 'deleted'
  | 'paused'
  | 'source-unreachable'
  | 'promotion-stalled'
  | 'failed'
  | 'source-topic-deleted'
  | 'partition-count'
  | 'source-offline'
  | 'source-active'
  | 'source-behind'
  | 'offline'
  | 'not-copying'
  | 'lag'
  | 'unconfirmed'
  | 'open-transaction'
  | `${CopiedResource}-not-copied`
  | 'groups-unknown'
  | 'group-active'
  | 'group-behind'
  | 'group-conflict'
  | 'group-denied'
  | 'group-rejected'
  | 'group-unfinished'
  | 'group-waiting'
  | 'schedules'

/** The kinds that only a standby has. */
export type StandbyBlockerKind = 'demoted' | 'schedules-running' | 'user-not-copied'

export type BlockerKind = MirrorBlockerKind | StandbyBlockerKind

declare const HAS_REMEDY: unique symbol

/** Only the function `blocker` creates one, so each has a remedy. */
export type Blocker = MirrorProblem & { readonly kind: BlockerKind; readonly [HAS_REMEDY]: true }

/** The cause of a problem, and what the operator can do to resolve it. */
export interface Advice {
  readonly cause: string
  readonly remedy: string
}

export function blocker(kind: BlockerKind, subject: string, { cause, remedy }: Advice): Blocker {
  return { kind, subject, message: `${cause}; ${remedy}` } as Blocker
}

/** A command for this cluster. `words` has the subcommand and its options, and `args` is quoted for a shell. */
export function command(words: string, ...args: readonly string[]): string {
  return `\`${['streambus', words, shellArguments(args)].join(' ').trimEnd()}\``
}

/** Like `command`, for the source. FILE stands for the operator's login, because the mirror's user may only read. */
export function sourceCommand(link: MirrorLink, words: string, ...args: readonly string[]): string {
  const login = link.credentials === null ? '' : ' --command-config FILE'
  return command(`-b ${shellWord(link.bootstrap.join())}${login} ${words}`, ...args)
}

/** The command that promotes one topic, or all, without the checks. */
export function forcedPromotion(mirror: string, topic?: string): string {
  return command(`mirror promote ${mirror}${topic === undefined ? '' : ` --topics ${topic}`} --force`)
}

/** What to do while the copy is behind the source. */
export function lagRemedy({ name, bytesPerSecond, isPaused }: MirrorLink): string {
  if (isPaused) return `run ${command('mirror resume', name)}`
  if (bytesPerSecond === null) return `wait for the copy, which ${command(`mirror status ${name} --watch`)} shows`
  return `wait for the copy, or remove its throttle with ${command(`mirror alter ${name} --throttle none`)}`
}
