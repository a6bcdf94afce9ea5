// Sets up one consumer group on one topic for a scenario, and checks ownership and reads at the end.
import { setConfigs, withClient } from '@streambus/client'
import { expect } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import { Feeder } from './feeder.ts'
import { Ledger } from './ledger.ts'
import type { GroupClient, GroupHost, JoinOptions } from './member.ts'

/** Covers a 6 s session timeout and the following rebalance on a busy machine. */
export const SETTLE_MS_MAX = 40_000

export interface StageOptions {
  readonly bootstrap: string
  /** An unused name for the topic and the group. */
  readonly name: string
  readonly partitions: number
}

/** The fixture of a scenario: one group on one topic, and the events of its members. */
export class GroupStage {
  readonly client: GroupClient
  readonly group: string
  readonly feeder: Feeder
  readonly ledger: Ledger
  readonly #options: StageOptions
  readonly #hosts = new Set<GroupHost>()
  readonly #hostOf = new Map<string, GroupHost>()

  private constructor(client: GroupClient, options: StageOptions, feeder: Feeder) {
    this.client = client
    this.group = options.name
    this.feeder = feeder
    this.ledger = new Ledger(client.clockSlackMs)
    this.#options = options
  }

  static async open(client: GroupClient, options: StageOptions): Promise<GroupStage> {
    return new GroupStage(client, options, await Feeder.open(options.bootstrap, options.name, options.partitions))
  }

  get partitions(): number[] {
    return Array.from({ length: this.#options.partitions }, (_, partition) => partition)
  }

  /** Starts a process for members, by default with this fixture's client. */
  async host(other: GroupClient = this.client): Promise<GroupHost> {
    const host = await other.open(this.#options.bootstrap, event => this.ledger.note(event))
    this.#hosts.add(host)
    return host
  }

  async join(host: GroupHost, member: string, options: Partial<JoinOptions> = {}): Promise<void> {
    this.#hostOf.set(member, host)
    // With KIP-848, the session timeout is a setting of the group.
    if (options.sessionTimeoutMs !== undefined && (options.protocol ?? this.client.protocol) === 'consumer') {
      const values = new Map([['consumer.session.timeout.ms', `${options.sessionTimeoutMs}`]])
      await withClient({ bootstrap: this.#options.bootstrap, clientId: 'stage' }, async client =>
        setConfigs(await client.any(), { type: 'group', name: this.group }, values)
      )
    }
    await host.join(member, { group: this.group, topic: this.feeder.topic, ...options })
  }

  async leave(member: string): Promise<void> {
    const isQuiet = this.client.dropsWhenLeaving === true
    if (isQuiet) {
      await this.feeder.pause()
      await this.readAll()
    }
    await this.hostOf(member).leave(member)
    this.ledger.gone(member, Date.now())
    if (isQuiet) this.feeder.resume()
  }

  /** kill −9 of a process with all its members. */
  async kill(host: GroupHost): Promise<void> {
    const nowMs = Date.now()
    await host.kill()
    this.#hosts.delete(host)
    for (const [member, its] of this.#hostOf) if (its === host) this.ledger.gone(member, nowMs)
  }

  hostOf(member: string): GroupHost {
    const host = this.#hostOf.get(member)
    if (host === undefined) throw new Error(`no member ${member}`)
    return host
  }

  /** Waits until each partition has one owner and each of these members has one partition or more. */
  async settled(members: readonly string[]): Promise<void> {
    await until(() => {
      const owners = this.ledger.owners()
      expect(owners.map(({ partition }) => partition)).toEqual(this.partitions)
      expect([...new Set(owners.map(({ member }) => member))].sort()).toEqual([...members].sort())
    })
  }

  /** Waits until all that was produced is read. */
  async readAll(): Promise<void> {
    await until(() => {
      const last = `${this.client.name}, last events: ${JSON.stringify(this.ledger.events.slice(-5))}`
      expect(this.ledger.missing(this.feeder.ends), last).toEqual([])
    })
  }

  /** Asserts that no partition had two owners, and that every record was read. */
  expectSound(): void {
    expect(this.ledger.conflicts()).toEqual([])
    expect(this.ledger.missing(this.feeder.ends)).toEqual([])
  }

  async close(): Promise<void> {
    await this.feeder.close()
    for (const host of this.#hosts) await host.close()
  }
}

/** Retries `check` until it passes. */
export function until(check: () => void | Promise<void>): Promise<void> {
  return eventually(check, SETTLE_MS_MAX)
}
