// The error that a coordinator throws when it rejects a request. Nothing has changed in that case.
export { CoordinatorError } from '../../inter-broker/coordinator-error.ts'
