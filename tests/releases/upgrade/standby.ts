// A standby cluster of one broker, which the earlier release creates. It copies all topics of the five brokers.
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TestCluster } from '@streambus/testkit'
import { eventually } from '../../../tools/wait.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import type { PartitionLedger } from '../../faults/safety/ledger.ts'
import { readReplica } from '../../faults/safety/read-replica.ts'
import { labelOf, type Session } from '../../faults/safety/session.ts'
import { holds } from '../../sim/kit/violation.ts'
import { checkRunning } from '../../support/cluster.ts'
import { WAIT_MS_MAX } from './record-load.ts'
import { type Release, runCommand, WORKING_TREE } from './release.ts'
import { Rollout, type Settings } from './rollout.ts'

const MIRROR = 'dr'
const POLL_MS = 200
const DRY_RUN_PAUSE_MS = 3_000

interface StandbyOptions {
  readonly release: Release
  /** The bootstrap address of the primary. */
  readonly primary: string
  readonly settings: Settings
  readonly directory: string
  readonly cleanup: Cleanup
  readonly connect: (clientId: string, bootstrap: string) => Session
}

export class Standby {
  readonly cluster: TestCluster
  readonly session: Session
  readonly #rollout: Rollout

  private constructor(rollout: Rollout, session: Session) {
    this.cluster = rollout.cluster
    this.session = session
    this.#rollout = rollout
  }

  static async start({ release, primary, settings, directory, cleanup, connect }: StandbyOptions): Promise<Standby> {
    const rollout = await Rollout.start(1, { release, settings, directory: path.join(directory, 'standby'), cleanup })
    const { bootstrap } = rollout.cluster
    const flags = ['--standby', '--from', primary, '--topics', '.*', '-b', bootstrap]
    await runCommand(release, 'mirror', 'create', MIRROR, ...flags)
    return new Standby(rollout, connect('standby', bootstrap))
  }

  async use(release: Release): Promise<void> {
    if (this.#rollout.releaseOf(1) !== release) await this.#rollout.restartWith(1, release)
  }

  /** Waits until the standby serves every record that is committed now, at the offset that it has on the primary. */
  async untilCopied(ledgers: readonly PartitionLedger[]): Promise<void> {
    const { client } = this.session
    for (const ledger of ledgers) {
      const lastOffset = Math.max(...ledger.committed().map(({ offset }) => offset))
      await eventually(async () => {
        await sleep(POLL_MS)
        const { connection, topicId } = await client.leader(ledger.topic.name, ledger.index)
        const view = await readReplica(connection, { topic: { ...ledger.topic, id: topicId }, index: ledger.index })
        ledger.checkView(view, 'the standby')
        const problem = (): string =>
          `the standby has ${labelOf(ledger)} below ${view.endOffset}, not up to ${lastOffset}`
        holds(view.endOffset > lastOffset, 'NOT_COPIED', problem)
      }, WAIT_MS_MAX).finally(() => checkRunning(this.cluster))
    }
  }

  /** Upgrades the standby for good, and makes it the primary. The primary's consumers must have stopped. */
  async promote(): Promise<void> {
    await this.use(WORKING_TREE)
    await this.#rollout.finalize()
    const command = ['mirror', 'switch', MIRROR, '-b', this.cluster.bootstrap]
    // Workers that were killed block the switch until their sessions expire.
    await eventually(async () => {
      await sleep(DRY_RUN_PAUSE_MS)
      await runCommand(WORKING_TREE, ...command, '--dry-run')
    }, WAIT_MS_MAX)
    await runCommand(WORKING_TREE, ...command, '--yes')
  }
}
