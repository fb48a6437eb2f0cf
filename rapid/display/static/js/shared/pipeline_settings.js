// Pipeline settings in a form belong to one pipeline, so they cannot stand beside the automatic choice.

const USUAL_PIPELINE = "quicklook";

/**
 * Choose the usual pipeline once settings are typed without one. The settings of a build belong to the build.
 * @param {HTMLElement} form
 */
export function choosePipelineForSettings(form) {
  /** @param {string} name */
  const findMenu = (name) => /** @type {?HTMLSelectElement} */ (form.querySelector(`[data-field="${name}"] select`));
  form.querySelector('[data-field="config"] textarea')?.addEventListener("input", () => {
    const pipeline = findMenu("pipeline");
    const isOwn = findMenu("combine")?.value.startsWith("build") || findMenu("analysis")?.value;
    if (pipeline && !pipeline.value && !isOwn) pipeline.value = USUAL_PIPELINE;
  });
}
