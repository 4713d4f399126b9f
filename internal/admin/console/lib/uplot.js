// What scripts/console.sh bundles into page/lib/uplot.js.
export { default } from 'uplot'
