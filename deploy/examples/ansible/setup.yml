# Steps 2 to 7 of the manual's setup.md, on machines that have the packages. A second run changes nothing.
#
#   ansible-playbook -i inventory.yml setup.yml -e @secrets.yml     # it defines `secrets: {shop/db: VALUE}`
#
# Whoever runs this acts for every administrator and operator, and so could read every secret. To keep those people apart,
# automate only the workloads, and let the people run their own commands.
- name: Set up an Enfilade network
  hosts: all
  gather_facts: false
  environment: "{{ enfilade_environment | default({}) }}"
  vars:
    c1: "{{ hostvars[groups.server[0]] }}"
    invitation: "{{ (c1.found.stdout | from_json).invitation }}"
    change: "{{ (c1.plan.stdout | from_json).id }}"
    place: "--address {{ address }} --region {{ region }} --operator {{ operator }}"
    options: "{{ '--dir ' ~ enfilade_dir if enfilade_dir is defined else '' }} --json"
    enroll: "enfilade enroll {{ invitation }} --name {{ inventory_hostname }} {{ '--tcti ' ~ tcti if tcti is defined else '' }} {{ options }}"
  tasks:
    - name: Start the configuration server
      when: "'server' in group_names"
      ansible.builtin.command: enfilade network found {{ network }} --name {{ inventory_hostname }} {{ place }} {{ options }}
      register: found
      changed_when: found.rc == 0 and (found.stdout | from_json).changed

    - name: Let nodes, people and workloads ask to join
      when: "'server' not in group_names"
      ansible.builtin.command: >-
        {% if 'nodes' in group_names %} enfilade node join {{ inventory_hostname }} {{ invitation }} {{ place }} --wait 0 {{ options }}
        {% elif 'workloads' in group_names %} {{ enroll }} --wait 0
        {% else %} enfilade connect {{ invitation }} --name {{ inventory_hostname }} --json
        {{ '--device-ca' if 'administrators' in group_names else '' }} {% endif %}
      register: request
      changed_when: request.rc == 0 and (request.stdout | from_json).changed

    - name: Describe the network, unless the file exists
      when: "'server' in group_names"
      ansible.builtin.template: {src: network.yaml.j2, dest: "{{ network_file }}", force: false, mode: "0644"}

    - name: Plan the change
      when: "'server' in group_names"
      ansible.builtin.command: enfilade plan {{ network_file }} --sign --json
      register: plan
      changed_when: plan.rc == 0 and (plan.stdout | from_json).changed

    - name: Let new workloads answer the challenges to their TPMs
      when: "'workloads' in group_names and (request.stdout | from_json).state == 'pending'"
      ansible.builtin.command: "{{ enroll }} --wait 10m"
      async: 660
      poll: 0
      register: enrolling

    - name: Sign the change
      when: change and inventory_hostname in groups.administrators[:2] + groups.owners
      ansible.builtin.command: enfilade change sign {{ change }} --json
      register: signature
      changed_when: signature.rc == 0 and (signature.stdout | from_json).changed

    - name: Wait until the nodes have started
      when: change and inventory_hostname in groups.server + groups.nodes
      ansible.builtin.command: enfilade node wait --wait 10m {{ options }}

    - name: Wait until the workloads are enrolled
      when: enrolling is not skipped
      ansible.builtin.async_status: {jid: "{{ enrolling.ansible_job_id }}"}
      register: enrolled
      until: enrolled.finished
      retries: 200
      delay: 3

    - name: Store the secrets
      when: "'owners' in group_names and item.key.startswith(prefix)"
      ansible.builtin.command: {cmd: "enfilade secret put {{ item.key }} --if-absent --json", stdin: "{{ item.value }}", stdin_add_newline: false}
      loop: "{{ secrets | dict2items }}"
      no_log: true
      register: put
      changed_when: put.rc == 0 and (put.stdout | from_json).changed

    - name: Schedule the backups to /mnt/enfilade
      when: "'server' in group_names and enfilade_dir is not defined"
      ansible.builtin.systemd: {name: enfilade-backup.timer, enabled: true, state: started}
