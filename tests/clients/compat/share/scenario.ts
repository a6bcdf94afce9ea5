// What a share group scenario consists of, and the steps that several scenarios use.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import type { LineProcess } from '../groups/line-process.ts'
import type { Member, MemberOptions } from './member.ts'
import { hasExtensions, jobs, PATIENCE_MS, type ShareStage, type StageOptions } from './stage.ts'

/** What some clients lack: RENEW (KIP-1222) and `share.acquire.mode` (KIP-1206). */
export type Ability = 'renew' | 'recordLimit'

export interface Scene {
  readonly stage: ShareStage
  /** Starts a member, by default in the process that all scenarios share. */
  join(options?: MemberOptions, host?: LineProcess): Promise<Member>
  /** Starts a process that the scenario may kill. */
  newHost(): Promise<LineProcess>
}

export interface Scenario extends StageOptions {
  readonly title: string
  readonly needs?: Ability
  run(scene: Scene): Promise<void>
}

/** Waits until the group has this start offset and lag. Kafka's start offset is one state write behind. */
export async function reaches(stage: ShareStage, startOffset: number, lag = 0): Promise<void> {
  const isExact = await hasExtensions(stage.bootstrap)
  await eventually(async () => {
    const position = await stage.position()
    expect(position).toMatchObject(isExact ? { startOffset, lag } : { lag })
    expect(position.startOffset).toBeLessThanOrEqual(startOffset)
  }, PATIENCE_MS / 3)
}

/** Produces single jobs until the member has received one. Resolves with their number. */
export async function feedUntilDelivered(stage: ShareStage, member: Member): Promise<number> {
  const working = member.workUntil(() => member.deliveries.length > 0)
  let count = 0
  for (; member.deliveries.length === 0; count++) {
    await stage.produce(jobs(1))
    await Promise.race([working, sleep(300)])
  }
  await working
  return count
}
