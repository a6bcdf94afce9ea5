export { Gateway } from './gateway.ts'
export type { Call, CallRequest, GatewayHost, GatewayReporter, Identity, Topic } from './host.ts'
