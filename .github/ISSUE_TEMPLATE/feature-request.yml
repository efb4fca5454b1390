name: Feature request
description: Describe a use case that tenure does not support
body:
  - type: textarea
    id: need
    attributes:
      label: What do you want to do, and what is your current workaround?
    validations: { required: true }
