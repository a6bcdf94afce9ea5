// A broker without sockets that coordinates groups, on a disk whose syncs the test controls.
import { MemoryDisk } from '@streambus/testkit'
import { expect } from 'vitest'
import { type DataPlane, openDataPlane } from '../data-plane.ts'
import { GroupClient } from './group-client.ts'

/** A data plane with topic t of three partitions and a loaded coordinator, and a client for it. */
export interface GroupPlane {
  readonly plane: DataPlane
  readonly client: GroupClient
}

/** Uses a disk whose fsyncs complete only when the plane settles, so that a test sees what waits for them. */
export async function openGroups(options: Parameters<typeof openDataPlane>[0] = {}): Promise<GroupPlane> {
  const disk = options.disk ?? new MemoryDisk({ syncs: 'manual' })
  const plane = await openDataPlane({ ...options, disk })
  const client = new GroupClient(plane)
  if (plane.partitions.find('t', 0) === undefined) await plane.createTopic('t', 3)
  const found = client.findCoordinator()
  await plane.settle()
  expect(found.body?.coordinators[0]).toMatchObject({ errorCode: 0, nodeId: 1, host: 'me', port: 1234 })
  return { plane, client }
}

/** The broker is killed and starts again. */
export function reopenGroups(plane: DataPlane): Promise<GroupPlane> {
  plane.disk.kill()
  return openGroups({ disk: plane.disk })
}

/** Runs all work that needs no fsync. */
export async function withoutSyncs(): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
}
