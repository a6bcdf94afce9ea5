// `streambus user`: manages the SCRAM credentials of users.
import { ALL_MECHANISMS, alterUser, describeUsers, viaAnyBroker, viaController } from '@streambus/admin'
import { withCluster, withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printList, printResult } from '../output/table.ts'
import { confirmChange, isInteractive, readPassword } from '../prompt.ts'
import { UsageError } from '../usage-error.ts'

export async function userList(call: Call): Promise<number> {
  const users = (await withCluster(call, cluster => describeUsers(viaAnyBroker(cluster)))).toSorted((a, b) =>
    a.name < b.name ? -1 : 1
  )
  return printList(call, users, 'no users; add one with `streambus user add NAME`', [
    { title: 'USER', value: ({ name }) => name },
    { title: 'MECHANISMS', value: ({ mechanisms }) => mechanisms.join(', ') }
  ])
}

export function userAdd(call: Call<PasswordOptions>): Promise<number> {
  return setUserPassword(call, { isNew: true })
}

export function userSetPassword(call: Call<PasswordOptions>): Promise<number> {
  return setUserPassword(call, { isNew: false })
}

interface PasswordOptions {
  readonly generate?: boolean
}

async function setUserPassword(call: Call<PasswordOptions>, { isNew }: { readonly isNew: boolean }): Promise<number> {
  const { io, args, options } = call
  const [name = ''] = args
  if (name === '') throw new UsageError('the username is empty')
  return withController(call, async cluster => {
    const exists = (await describeUsers(viaAnyBroker(cluster), [name])).length > 0
    if (exists === isNew) {
      io.stderr.line(
        isNew
          ? `user ${name} already exists; change the password with \`streambus user set-password\``
          : `user ${name} does not exist`
      )
      return ExitCode.failure
    }
    const { newPassword } = await import('@streambus/broker/secure')
    const password = options.generate ? newPassword() : await readPassword(io, `password for ${name}`)
    await alterUser(viaController(cluster), { name, mechanisms: ALL_MECHANISMS, password })
    const passwordField = options.generate ? { password } : {}
    if (options.json) printJson(io.stdout, { name, ...passwordField })
    else {
      io.stderr.line(isNew ? `added user ${name}` : `changed the password of user ${name}`)
      if (options.generate) io.stdout.line(password)
    }
    return ExitCode.ok
  })
}

export async function userDelete(call: Call<{ readonly yes?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const [name = ''] = args
  const login = options.security?.login
  if (login && login.mechanism !== 'OAUTHBEARER' && login.username === name) {
    io.stderr.line(`warning: you are logged in as ${name}, and will lock yourself out`)
    if (isInteractive(call) && !(await confirmChange(call, 'delete the user?', 'deleted'))) return ExitCode.failure
  }
  return withController(call, async cluster => {
    const [user] = await describeUsers(viaAnyBroker(cluster), [name])
    if (user === undefined) {
      io.stderr.line(`user ${name} does not exist`)
      return ExitCode.failure
    }
    await alterUser(viaController(cluster), user)
    return printResult(call, { name }, `deleted user ${name}`)
  })
}
