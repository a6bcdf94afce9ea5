// Adds the initial SCRAM users to the cluster. Each entry is applied at most once, so a deleted user stays deleted.

import { type Disk, DiskError, decodeText, readWhole, TextError } from '@streambus/base'
import { type ApiError, apiError } from '../../controller/command-queue.ts'
import type { Commands } from '../../controller/controller.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { type InitialUser, parseInitialUsers, SEEDED_USERS_RESOURCE } from '../../security/sasl/first-users.ts'
import type { BrokerContext } from '../wiring/context.ts'

const TIMED_OUT = apiError('REQUEST_TIMED_OUT', '').errorCode

/** Rejects with a message for the operator. */
export async function seedUsers({
  config,
  disk,
  log,
  controller
}: Pick<BrokerContext, 'config' | 'disk' | 'log'> & { readonly controller: Commands }): Promise<void> {
  const { 'scram.users.file': path, 'scram.users.merge': isMerged } = config.values
  const { image } = controller
  // The file holds secrets, so an operator may remove it once it has been applied.
  const wasApplied = image.scramUsers.size > 0 || image.configsOf('broker', SEEDED_USERS_RESOURCE).size > 0
  const hasFile = path !== '' && !(wasApplied && disk.sizeOf(path) === null)
  const source = hasFile ? `scram.users.file ${path}` : 'KAFKA_CLIENT_USERS'
  const users = await parseInitialUsers([hasFile ? readText(disk, path) : '', ...(config.scramUsers ?? [])].join('\n'))
  if ('problem' in users) throw new Error(`${source}: ${users.problem}`)
  const pendingUsers = (): readonly InitialUser[] =>
    users.filter(({ id }) => !image.configsOf('broker', SEEDED_USERS_RESOURCE).has(id))
  if (pendingUsers().length === 0) return
  const addUsers = (): Promise<readonly InitialUser[] | ApiError> =>
    controller.execute<readonly InitialUser[] | ApiError>(
      'alter_scram_users',
      () => {
        const lines = pendingUsers()
        const mayAdd = isMerged || image.scramUsers.size === 0
        const newUsers = lines.filter(({ user }) => mayAdd && image.scramUsers.mechanismsOf(user).length === 0)
        const records = [
          ...newUsers.map(
            ({ user, mechanism, credential }): MetadataRecord => ({ type: 'scram-user', user, mechanism, credential })
          ),
          ...lines.map(
            ({ id }): MetadataRecord => ({
              type: 'config',
              resource: 'broker',
              name: SEEDED_USERS_RESOURCE,
              key: id,
              value: ''
            })
          )
        ]
        return { records, respond: () => lines.filter(line => !newUsers.includes(line)) }
      },
      rejection => rejection
    )
  let skippedUsers = await addUsers()
  // Other metadata changes may delay the startup, but must not fail it.
  while ('errorCode' in skippedUsers && skippedUsers.errorCode === TIMED_OUT) skippedUsers = await addUsers()
  if ('errorCode' in skippedUsers) throw new Error(`${source}: the users cannot be added: ${skippedUsers.errorMessage}`)
  for (const user of isMerged ? new Set(skippedUsers.map(each => each.user)) : []) {
    log.warn(`user ${user} exists and keeps its password: the one in ${hasFile ? path : source} does not work`, {
      event: 'user_not_seeded'
    })
  }
}

function readText(disk: Disk, path: string): string {
  try {
    return decodeText(readWhole(disk, path))
  } catch (error) {
    if (error instanceof TextError)
      throw new Error(`scram.users.file ${path} is not valid UTF-8: save it as UTF-8`, { cause: error })
    if (!(error instanceof DiskError)) throw error
    throw new Error(`scram.users.file ${path} cannot be read (${error.code}): check path and permissions`, {
      cause: error
    })
  }
}
