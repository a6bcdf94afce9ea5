// Scenes of the dashboard test: debug logging, a frozen process and a trace collector that recovers.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Scene } from '../scene.ts'
import { requestAdmin, type Stage } from '../stage.ts'

const STOPPED_MS = 400

/** Enables debug logging for a while, which also logs admin requests. */
async function logAtDebugLevel(stage: Stage): Promise<void> {
  await requestAdmin(stage, '/api/v1/log-level', { method: 'PUT', body: '{"level":"debug"}' })
  await requestAdmin(stage, '/api/v1/log-level', { method: 'PUT', body: '{"level":"loud"}' })
  await Promise.all([
    requestAdmin(stage, '/api/v1/diagnostics/event-loop?seconds=3'),
    requestAdmin(stage, '/api/v1/diagnostics/cpu-profile?seconds=1'),
    sleep(3_000)
  ])
  await requestAdmin(stage, '/api/v1/log-level', { method: 'PUT', body: '{"level":"info"}' })
}

/** Pauses the process repeatedly, as an overloaded hypervisor would. */
async function pauseProcess({ broker }: Stage): Promise<void> {
  for (let round = 0; round < 4; round++) {
    process.kill(broker.pid, 'SIGSTOP')
    await sleep(STOPPED_MS)
    process.kill(broker.pid, 'SIGCONT')
    await sleep(600)
  }
}

/** The collector has rejected all spans so far, and accepts them from now on. */
async function repairCollector({ collector }: Stage): Promise<void> {
  collector.isHealthy = true
  await sleep(100)
}

export const adminScenes: readonly Scene[] = [
  { name: 'the log at level debug, diagnostics', run: logAtDebugLevel },
  { name: 'a process that stands still', run: pauseProcess },
  { name: 'a collector of traces that works again', run: repairCollector }
]
