apiVersion: 1
providers:
  - name: paws-top
    type: file
    options: { path: /etc/paws/dashboards }
