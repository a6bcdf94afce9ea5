// The error for input that cannot be sent as a record; everything before it is still sent.
export class InputError extends Error {
  override readonly name = 'InputError'
}
