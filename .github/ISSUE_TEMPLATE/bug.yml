name: Bug report
description: Hawser does something wrong, or the manual says something wrong.
body:
  - type: markdown
    attributes:
      value: For a vulnerability, follow SECURITY.md instead of this form.
  - type: textarea
    id: what
    attributes:
      label: What happened?
      description: Say what you did, what you expected, and what you saw instead, with the time.
    validations:
      required: true
  - type: dropdown
    id: platform
    attributes:
      label: How does Hawser run?
      options: [Docker Swarm, Debian packages, Docker Compose, ./demo, Built from source]
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: Output of hactl report
      description: |
        Run `hactl report >report.txt` on a member, and attach the file. On a Swarm, that is
        `docker exec $(docker ps -qf name=hawser_database) hactl report >report.txt`.
        It has the status, versions and recent logs. Secrets are masked, but names and addresses stay, so read it first.
        If no agent starts, paste the last lines of its log instead.
