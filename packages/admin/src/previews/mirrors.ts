// Lists the mirrors for the console.
import { describeMirrorsApi, Errors } from '@streambus/protocol'
import { ChangeRejected } from '../changes/changes.ts'
import { decodeMirrorStatus, type MirrorStatus } from '../requests/mirror-status.ts'
import { errorText, requireSuccess, type TaskContext } from './context.ts'

export async function listMirrors({ sender }: Pick<TaskContext, 'sender'>): Promise<MirrorStatus[]> {
  const response = await sender.send(describeMirrorsApi, { includesBlockers: true })
  if (response.errorCode === Errors.NOT_CONTROLLER.code) throw new ChangeRejected(errorText(response), 503)
  // A cluster below the required metadata.version has no mirrors.
  if (response.errorCode !== Errors.UNSUPPORTED_VERSION.code) requireSuccess([response])
  return response.mirrors.map(decodeMirrorStatus)
}
