// Set the last used theme before the page is drawn.
try {
  document.documentElement.dataset.theme = localStorage.getItem("rapid.theme") ?? "dark";
  document.documentElement.toggleAttribute("data-red", localStorage.getItem("rapid.red") === "true");
} catch {
  document.documentElement.dataset.theme = "dark";
}
