version: v2
modules:
  - path: .
    includes:
      - onsale
  - path: log
  - path: account
lint:
  use:
    - STANDARD
# Partners' generated code depends on each number and name, and on the file that defines it.
# `.ci/steps/protocol` compares them with the images in `released/`.
breaking:
  use:
    - FILE
