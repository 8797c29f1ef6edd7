# Builds the network of the manual's setup.md from a network file, on machines that have the packages. A second run changes nothing.
#
#   ansible-playbook -i inventory.yml setup.yml -e @secrets.yml     # it defines `secrets: {shop/db: VALUE}`
#
# Whoever runs this acts for every administrator and operator, and so could read every secret. To keep those people apart,
# automate only the workloads, and let the people run their own commands.
- <<: &play
    gather_facts: false
    environment: "{{ enfilade_environment | default({}) }}"
  hosts: server
  tasks:
    - name: Start the configuration server
      command: enfilade network found {{ network }} --name {{ inventory_hostname }} {{ place }} {{ options }}
      register: found
      changed_when: found.rc == 0 and (found.stdout | from_json).changed

- <<: *play
  hosts: all:!server
  tasks:
    - name: Let nodes, people and workloads ask to join
      command: >-
        {% if 'nodes' in group_names %} enfilade node join {{ inventory_hostname }} {{ invitation }} {{ place }} --wait 0 {{ options }}
        {{ '--status-key' if standby_signer | default(false) else '' }}
        {% elif 'workloads' in group_names %} {{ enroll }} --wait 0
        {% else %} enfilade connect {{ invitation }} --name {{ inventory_hostname }} --no-passphrase --json {% endif %}
      register: request
      changed_when: request.rc == 0 and (request.stdout | from_json).changed

- <<: *play
  hosts: server
  tasks:
    - name: Describe the network, unless the file exists
      template: {src: network.yaml.j2, dest: "{{ network_file }}", force: false, mode: "0644"}
    - name: Plan the change
      command: enfilade plan {{ network_file }} --sign --json
      register: plan
      changed_when: plan.rc == 0 and (plan.stdout | from_json).changed

- <<: *play
  hosts: workloads
  tasks:
    - name: Let new workloads answer the challenges to their TPMs
      when: (request.stdout | from_json).state == 'pending'
      command: "{{ enroll }} --wait 10m"
      async: 660
      poll: 0
      register: enrolling

- <<: *play
  hosts: administrators[0:1]:owners
  tasks:
    - name: Sign the change
      when: change
      command: enfilade change sign {{ change }} --json
      register: signature
      changed_when: signature.rc == 0 and (signature.stdout | from_json).changed

- <<: *play
  hosts: server:nodes
  tasks:
    - name: Wait until the nodes have started
      when: change
      command: enfilade node wait --wait 10m {{ options }}

- <<: *play
  hosts: workloads
  tasks:
    - name: Wait until the workloads are enrolled
      when: enrolling is not skipped
      async_status: {jid: "{{ enrolling.ansible_job_id }}"}
      register: enrolled
      until: enrolled.finished
      retries: 200
      delay: 3

- <<: *play
  hosts: owners
  tasks:
    - name: Store the secrets      # `plan` names the first policy after its owner
      when: item.key.startswith(prefix)
      command:
        cmd: enfilade secret put {{ item.key }} --policy {{ policy | default(inventory_hostname) }} --if-absent --json
        stdin: "{{ item.value }}"
        stdin_add_newline: false
      loop: "{{ secrets | dict2items }}"
      no_log: true
      register: put
      changed_when: put.rc == 0 and (put.stdout | from_json).changed

- <<: *play
  hosts: server:nodes[1]
  tasks:
    - name: Schedule the backups to /mnt/enfilade
      when: enfilade_dir is not defined
      systemd: {name: enfilade-backup.timer, enabled: true, state: started}
