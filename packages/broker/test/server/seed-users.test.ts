import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { type ApiError, apiError } from '../../src/controller/command-queue.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import { seedUsers } from '../../src/server/startup/seed-users.ts'

/** Seeds one user through a controller that first responds with `errors`. Returns the number of commands. */
async function seedAfter(errors: ApiError[]): Promise<number> {
  let commandCount = 0
  const execute = async (_event: string, _decide: unknown, onRejected: (error: ApiError) => unknown) => {
    const error = errors[commandCount++]
    return error === undefined ? [] : onRejected(error)
  }
  const config = { values: { 'scram.users.file': '' }, scramUsers: ['SCRAM-SHA-256=[name=alice,password=secret]'] }
  const options = { config, disk: new MemoryDisk(), controller: { image: new MetadataState(), execute } }
  await seedUsers(options as unknown as Parameters<typeof seedUsers>[0])
  return commandCount
}

test('startup retries a seeding that other metadata changes have delayed, and fails on any other error', async () => {
  const timeout = apiError('REQUEST_TIMED_OUT', 'the metadata kept changing')
  expect(await seedAfter([timeout, timeout])).toBe(3)
  await expect(seedAfter([apiError('NOT_CONTROLLER', 'no controller')])).rejects.toThrow(
    'cannot be added: no controller'
  )
})
