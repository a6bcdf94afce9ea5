// Gives a test an empty store: a directory in `npm test`, and a prefix in MinIO in `npm run test:long minio`.
import { randomUUID } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { onTestFinished, vi } from 'vitest'

export interface TestStore {
  /** A value for `remote.storage.url`. */
  readonly url: string
  /** The credentials. They are also in `process.env` until the test ends. */
  readonly env: Readonly<Record<string, string>>
}

/** Call it inside a test. The store is deleted after the cleanups that the test registers later. */
export async function testStore(): Promise<TestStore> {
  const minio = process.env['TEST_MINIO']
  if (minio === undefined) {
    const directory = await mkdtemp(path.join(os.tmpdir(), 'streambus-store-'))
    onTestFinished(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }))
    return { url: pathToFileURL(directory).href, env: {} }
  }
  const { url, env } = JSON.parse(minio) as TestStore
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  return { url: url.replace('?', `/${randomUUID()}?`), env }
}
