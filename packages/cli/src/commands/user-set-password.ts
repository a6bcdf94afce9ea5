// `streambus user set-password`: changes a user's password.
import type { Call } from '../io.ts'
import { type PasswordOptions, setUserPassword } from '../set-user-password.ts'

export function userSetPassword(call: Call<PasswordOptions>): Promise<number> {
  return setUserPassword(call, { isNew: false, done: 'changed the password of user' })
}
