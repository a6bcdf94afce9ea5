// SHIM
export * from '../../cluster-view/lag/lag-monitor.ts'
