// The feature `undelete`: deletes a topic and brings it back, while its clients, its ledgers and all faults continue.

import { Admin } from '../../../safety/admin.ts'
import { commitOffset, offsetsOf, purge, undelete } from '../../../safety/deleted-topics.ts'
import type { Session, TopicRef } from '../../../safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { LATEST_VERSION } from '../parts.ts'
import { isProtected } from './protection.ts'
import type { Scene, Step } from './scene.ts'

const PAUSES_MS = [0, 0, 30, 300, 1_000, 2_500]

export function undeleteStep(scene: Scene): Step {
  return [6, 'undelete', () => startRoundTrip(scene)]
}

function startRoundTrip(scene: Scene): void {
  const { cluster, operator, topic, has, count } = scene
  // A full disk evicts a replica, and with a corrupt disk that would be two faults.
  if (has('disk-pressure') && (has('damage') || has('rollback'))) return
  if (cluster.image.protocolVersion < LATEST_VERSION || operator.isChangingMembers) return
  if (topic.isDeleted || topic.running.size > 0) return
  // Without its protection, a delayed request of the protection check could delete the topic or its records.
  if (isProtected(scene, topic.ref)) return
  count('delete and undelete')
  // Other admin requests name the topic, and so could change the topic that takes its name.
  topic.isDeleted = true
  operator.tasks.start(`delete and undelete ${topic.ref.id}`, () => new RoundTrip(scene).run())
}

class RoundTrip {
  readonly #scene: Scene
  readonly #session: Session
  readonly #ref: TopicRef

  constructor(scene: Scene) {
    this.#scene = scene
    this.#session = scene.cluster.session()
    this.#ref = scene.topic.ref
  }

  async run(): Promise<void> {
    const { cluster, random, topic, workload, has } = this.#scene
    const { name, id } = this.#ref
    const group = has('consumers') ? `undelete-${cluster.nowMs}` : null
    if (group !== null) await commitOffset(this.#session, group, name, 7)
    if (has('transactions') && random.chance(0.7)) {
      workload.transact(this.#scene.ledger, { isAlone: true })
      await cluster.sleep(200)
    }
    await this.#delete()
    if (random.chance(0.7)) workload.endTransaction()
    await this.#pause()
    const namesake = !workload.writesByName && random.chance(0.5) ? await this.#createNamesake() : null
    if (random.chance(0.3)) {
      if (!(await this.#undelete(`renamed-${id}`))) return this.#abandon()
      await this.#pause()
      await this.#delete()
    }
    if (!(await this.#undelete(name))) return this.#abandon()
    // The episode may have ended, and would then not end the transaction.
    workload.endTransaction()
    if (namesake !== null && random.chance(0.5)) await purge(this.#session, namesake)
    if (group !== null) await this.#checkOffsets(group)
    if (random.chance(0.7)) await new Admin(this.#session).setConfig(this.#ref, 'streambus.cleanup.paused.until', null)
    await cluster.until(() => this.#staleBroker(), Number.POSITIVE_INFINITY)
    topic.isDeleted = false
  }

  /** Calls the active controller directly, because a client's delayed retry would delete the undeleted topic. */
  async #delete(): Promise<void> {
    const { cluster } = this.#scene
    const { id } = this.#ref
    while (cluster.image.topicById(id) !== undefined) {
      const machine = cluster.machines.get(cluster.controllerId ?? -1)
      const running = machine?.isServing === true ? machine.running : null
      let isPending = running !== null
      void running?.controller.deleteTopic(id).finally(() => (isPending = false))
      await cluster.sleep(10)
      await cluster.until(
        () => (isPending && machine?.running === running ? 'deleting' : null),
        Number.POSITIVE_INFINITY
      )
    }
    cluster.trace.add(`OPERATOR: topic ${id} is deleted`)
  }

  async #createNamesake(): Promise<TopicRef | null> {
    const { cluster, count } = this.#scene
    const { name, id } = this.#ref
    const assignment = cluster.image.retained.byId(id)?.topic.partitions.map(({ replicas }) => replicas) ?? []
    const namesake = await new Admin(this.#session).createTopic({ name, assignment }, [id]).catch(() => null)
    if (namesake !== null) count('re-create a deleted name')
    await this.#pause()
    return namesake
  }

  /** Resolves with false if a fault has legitimately destroyed the last complete replica. */
  async #undelete(newName: string): Promise<boolean> {
    const { cluster, topic, oracle, has } = this.#scene
    const { id } = this.#ref
    while (cluster.image.topicById(id)?.name !== newName) {
      // A delayed request may have undeleted the topic under its other name.
      await this.#delete()
      const retained = cluster.image.retained.byId(id)
      holds(retained !== undefined, 'LOST', () => `the deleted topic ${id} is not retained`)
      const replacedId = cluster.image.topicByName(newName)?.id
      const result = await undelete(this.#session, retained.topic, { newName, ...(replacedId && { replacedId }) })
      cluster.trace.add(`OPERATOR: undelete as ${newName.slice(0, 20)}: ${result}`)
      if (result === 'NONE') continue
      const isLost = result.includes('no longer has its files') && !result.includes('is unavailable')
      const mayBeLost = topic.partitions.some(ledger => ledger.isAbandoned || oracle.historyOf(ledger).endOffset === 0)
      if (isLost && (mayBeLost || has('disk-pressure'))) return false
      await cluster.sleep(300)
    }
    return true
  }

  async #checkOffsets(group: string): Promise<void> {
    const offsets = (await offsetsOf(this.#session, group)).join()
    holds(offsets === `${this.#ref.name}=7`, 'LOST', () => `after an undeletion, group ${group} has "${offsets}"`)
  }

  #staleBroker(): string | null {
    const { cluster } = this.#scene
    const epochOf = (image: typeof cluster.image): number | undefined =>
      image.topicById(this.#ref.id)?.undeletions?.at(-1)?.leaderEpoch
    const isStale = [...cluster.machines.values()].some(
      ({ running }) => running !== null && epochOf(running.metadata.image) !== epochOf(cluster.image)
    )
    return isStale ? 'a broker has not learned of the undeletion' : null
  }

  #abandon(): void {
    const { topic, oracle, model, count } = this.#scene
    this.#scene.workload.endTransaction()
    count('deleted topic without a complete replica')
    for (const ledger of topic.partitions) ledger.isAbandoned = oracle.historyOf(ledger).isAbandoned = true
    model.topics.delete(this.#ref.id)
  }

  #pause(): Promise<void> {
    return this.#scene.cluster.sleep(this.#scene.random.pick(PAUSES_MS))
  }
}
