// Plans changes of SCRAM users. Passwords never appear in a plan.
import { alterCredentials, type CredentialChange, readUsers, splitByMechanism } from '@streambus/admin'
import type { ScramName } from '@streambus/wire-client'
import type { UserSpec } from '../spec.ts'
import { type Change, change, type Item, inRequestOrder, type Plan } from './plan.ts'

type UserItem = Item & CredentialChange

export async function planUsers(plan: Plan, users: readonly UserSpec[], file: string): Promise<void> {
  const currentUsers = await readUsers(plan.target)
  const upserts: UserItem[] = []
  for (const user of users) {
    const userChange = await changeOf(plan, user, currentUsers.get(user.name) ?? [])
    if (userChange !== 'none') upserts.push({ ...user, change: userChange })
  }
  plan.add(upserts, batch => alterUsers(plan, batch))

  // A user without a password in the file keeps all credentials, because they could not be recreated.
  const declaredMechanisms = new Map(
    users.map(({ name, mechanisms, password }) => [name, password === undefined ? currentUsers.get(name) : mechanisms])
  )
  const undeclaredCredentials = [...currentUsers].flatMap(([name, storedMechanisms]): UserItem[] => {
    const mechanisms = storedMechanisms.filter(mechanism => declaredMechanisms.get(name)?.includes(mechanism) !== true)
    const deletion = change(
      'delete',
      'user',
      name,
      declaredMechanisms.has(name) ? [`only ${mechanisms.join(', ')}`] : []
    )
    return mechanisms.length === 0 ? [] : [{ name, mechanisms, password: undefined, at: file, change: deletion }]
  })
  const deletions = plan.pruned(undeclaredCredentials).filter(({ name }) => {
    const isCaller = `User:${name}` === plan.target.principal
    if (isCaller) plan.notes.add(`user ${name} is not pruned, because you are connected as that user`)
    return !isCaller
  })
  plan.add(deletions, batch => alterUsers(plan, batch))
}

/** The change that a user needs. Null if the password cannot be compared; it is then set but not reported. */
async function changeOf(
  plan: Plan,
  user: UserSpec,
  storedMechanisms: readonly ScramName[]
): Promise<Change | null | 'none'> {
  const { name, password, mechanisms } = user
  const missingMechanisms = mechanisms.filter(mechanism => !storedMechanisms.includes(mechanism))
  if (password === undefined) {
    if (storedMechanisms.length === 0) plan.notes.add(`user ${name} is not created: the file gives no password`)
    else if (missingMechanisms.length > 0) {
      plan.notes.add(`user ${name} gets no ${missingMechanisms.join(' or ')} credential: the file gives no password`)
    }
    return 'none'
  }
  if (missingMechanisms.length > 0)
    return change(storedMechanisms.length === 0 ? 'create' : 'update', 'user', name, [missingMechanisms.join(', ')])
  let isVerified = false
  for (const mechanism of mechanisms) {
    const matches = await plan.target.hasPassword(name, mechanism, password)
    if (matches === false) return change('update', 'user', name, ['password'])
    isVerified ||= matches === true
  }
  if (isVerified) return 'none'
  plan.notes.add('passwords cannot be compared on a listener without SCRAM, so every apply sets them again')
  return null
}

/** Returns one result per user, in order. */
async function alterUsers({ target }: Plan, users: readonly UserItem[]) {
  const failures: { readonly user: string; readonly errorCode: number }[] = []
  for (const batch of splitByMechanism(users)) {
    const results = await alterCredentials(target, batch)
    failures.push(...results.filter(({ errorCode }) => errorCode !== 0))
  }
  return inRequestOrder(users, failures, ({ user }) => user).map(result => result ?? { errorCode: 0 })
}
