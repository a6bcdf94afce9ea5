// Sets the password of a new or existing user, for `streambus user add` and `user set-password`.
import { ALL_MECHANISMS, alterUser, describeUsers, viaAnyBroker, viaController } from '@streambus/admin'
import { newPassword } from '@streambus/broker/secure'
import { withController } from './cluster.ts'
import { ExitCode } from './exit-codes.ts'
import type { Call } from './io.ts'
import { printJson } from './output/table.ts'
import { readPassword } from './prompt.ts'
import { UsageError } from './usage-error.ts'

export interface PasswordOptions {
  readonly generate?: boolean
}

export async function setUserPassword(
  call: Call<PasswordOptions>,
  { isNew, done }: { readonly isNew: boolean; readonly done: string }
): Promise<number> {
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
    const password = options.generate ? newPassword() : await readPassword(io, `password for ${name}`)
    await alterUser(viaController(cluster), { name, mechanisms: ALL_MECHANISMS, password })
    const shown = options.generate ? { password } : {}
    if (options.json) printJson(io.stdout, { name, ...shown })
    else {
      io.stderr.line(`${done} ${name}`)
      if (options.generate) io.stdout.line(password)
    }
    return ExitCode.ok
  })
}
