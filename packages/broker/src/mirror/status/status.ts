// Gathers the progress and the problems of mirrors from all brokers.

import { encodeMirrorStatus, type MirrorStatus } from '@streambus/admin/requests'
import { waitAtMost } from '@streambus/base/scheduling'
import type { DescribeMirrorsRequest, DescribeMirrorsResponse, Input } from '@streambus/protocol'
import { apiError, NO_ERROR } from '../../controller/command-queue.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem, MirrorReport } from '../../rpc/mirror/status-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import { command } from '../blockers.ts'
import { type MirrorContext, topicsOf } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import { unknownMirror } from '../link/definition.ts'
import type { Promoter } from '../promotion/promoter.ts'
import type { Standby } from '../standby/standby.ts'
import { Workers } from '../workers.ts'
import { Monitor } from './monitor.ts'
import { summarize } from './summary.ts'

/** The status is needed most while the source is down, so it does not wait for the source's client to give up. */
const BLOCKERS_TIMEOUT_MS = 6_000
/**
 * With thousands of groups, every check may exceed that timeout. The status then has the last result, up to this age.
 */
const SLOW_CHECK_AGE_MS_MAX = 120_000

interface StatusParts {
  readonly copier: Copier
  readonly standby: Standby
  readonly promoter: Promoter
  /** The workers whose problems this broker reports. */
  readonly workers: readonly Workers[]
}

type Problems = readonly MirrorProblem[]

export class Status {
  readonly services: Partial<RpcHandlers> = { mirrorReport: async link => this.#localReport(link) }
  readonly workers: Workers<Monitor>
  readonly #context: MirrorContext
  readonly #parts: StatusParts
  /** The promotion checks in progress. Concurrent requests share one, so that polling cannot overload the source. */
  readonly #checks = new Map<string, Promise<Problems>>()
  readonly #lastChecks = new WeakMap<MirrorLink, { readonly blockers: Problems; readonly expiresMs: number }>()

  constructor(context: MirrorContext, parts: StatusParts) {
    this.#context = context
    this.#parts = parts
    const create = ({ name }: MirrorLink): Monitor =>
      new Monitor({
        clock: context.clock,
        tasks: context.tasks,
        log: context.log,
        read: includesBlockers => this.#read(name, includesBlockers)
      })
    this.workers = new Workers(context, create, context.isActiveController)
  }

  /** The last sampled status of each mirror. Empty unless this broker is the active controller. */
  get sampled(): MirrorStatus[] {
    return [...this.workers.byName.values()].flatMap(({ status }) => status ?? [])
  }

  async describe({ name, includesBlockers }: DescribeMirrorsRequest): Promise<Input<DescribeMirrorsResponse>> {
    // With stale metadata, a failed topic would look healthy, and `mirror alter` would restore an old definition.
    if (!(await this.#context.peers.isUpToDate()))
      return { ...apiError('NOT_CONTROLLER', 'there is no active controller'), mirrors: [], inventory: null }
    const mirrors = (await this.list(name, includesBlockers)).map(encodeMirrorStatus)
    const isMissing = name !== null && mirrors.length === 0
    return {
      ...(isMissing ? unknownMirror(name) : NO_ERROR),
      mirrors,
      inventory: null
    }
  }

  /** A null `name` selects all mirrors. */
  async list(name: string | null, includesBlockers: boolean): Promise<MirrorStatus[]> {
    const names = name === null ? [...this.#context.image.mirrors.links.keys()].toSorted() : [name]
    const statuses = await Promise.all(names.map(each => this.#read(each, includesBlockers)))
    return statuses.filter(status => status !== null)
  }

  async #read(name: string, includesBlockers: boolean): Promise<MirrorStatus | null> {
    const { image } = this.#context
    const { copier, standby } = this.#parts
    const checkedLink = includesBlockers ? image.mirrors.links.get(name) : undefined
    // The checks can take seconds, so they come first. Otherwise the lag and the age of the cut would be too low.
    const blockers = checkedLink === undefined ? null : await this.#blockers(checkedLink)
    const link = image.mirrors.links.get(name)
    if (link === undefined) return null
    const topics = topicsOf(image, name)
    const brokerIds = [...image.brokers].filter(([, broker]) => !broker.isFenced).map(([id]) => id)
    const [progress, reports] = await Promise.all([
      copier.progress(name),
      Promise.all(brokerIds.map(id => this.#reportOf(id, name)))
    ])
    return summarize({
      link,
      topics,
      progress,
      reports: reports.filter(report => report !== null),
      movedGroups: [...(image.mirrors.movedGroups.get(name)?.keys() ?? [])].toSorted(),
      blockers,
      failoverWarnings: standby.warningsAt(name, null, progress),
      missingBrokers: brokerIds.filter((_, index) => reports[index] === null)
    })
  }

  async #reportOf(brokerId: number, link: string): Promise<MirrorReport | null> {
    const { nodeId, peers } = this.#context
    if (brokerId === nodeId) return this.#localReport(link)
    return peers.call(brokerId, 'mirrorReport', [link]).catch(() => null)
  }

  #localReport(name: string): MirrorReport {
    const { image } = this.#context
    const { workers, standby } = this.#parts
    const link = image.mirrors.links.get(name)
    return {
      problems: link === undefined ? [] : workers.flatMap(({ byName }) => byName.get(name)?.problems?.(link) ?? []),
      catchUpRate: this.workers.byName.get(name)?.catchUpRate ?? null,
      cutAgeMs: standby.cutAgeMs(name)
    }
  }

  async #blockers(link: MirrorLink): Promise<Problems> {
    const { clock } = this.#context
    const { promoter } = this.#parts
    const unchecked = (cause: string): Problems => [
      { kind: 'unchecked', subject: '', message: `the checks did not complete: ${cause}` }
    ]
    const startMs = clock.monotonicMs()
    const remember = (blockers: Problems): Problems => {
      const isSlow = clock.monotonicMs() - startMs >= BLOCKERS_TIMEOUT_MS
      this.#lastChecks.set(link, { blockers, expiresMs: isSlow ? clock.monotonicMs() + SLOW_CHECK_AGE_MS_MAX : 0 })
      return blockers
    }
    const check =
      this.#checks.get(link.name) ??
      promoter
        .blockers(link)
        .then(remember)
        .catch((error: Error) => unchecked(error.message))
        .finally(() => this.#checks.delete(link.name))
    this.#checks.set(link.name, check)
    const blockers = await waitAtMost(clock, BLOCKERS_TIMEOUT_MS, check)
    if (blockers !== undefined) return blockers
    const last = this.#lastChecks.get(link)
    if (last !== undefined && clock.monotonicMs() < last.expiresMs) return last.blockers
    return unchecked(
      `the source or a broker is slow or unreachable; ${command(`mirror promote ${link.name} --dry-run`)} waits longer`
    )
  }
}
