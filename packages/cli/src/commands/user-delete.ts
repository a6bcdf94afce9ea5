// `streambus user delete`: deletes a user's SCRAM credentials.
import { alterUser, describeUsers, viaAnyBroker, viaController } from '@streambus/admin'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'

export async function userDelete(call: Call): Promise<number> {
  const { io, args, options } = call
  const [name = ''] = args
  return withController(call, async cluster => {
    const [user] = await describeUsers(viaAnyBroker(cluster), [name])
    if (user === undefined) {
      io.stderr.line(`user ${name} does not exist`)
      return ExitCode.failure
    }
    await alterUser(viaController(cluster), user)
    if (options.json) printJson(io.stdout, { name })
    else io.stdout.line(`deleted user ${name}`)
    return ExitCode.ok
  })
}
