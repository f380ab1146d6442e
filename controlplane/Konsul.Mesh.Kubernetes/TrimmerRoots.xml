<!-- The types that are read or written by reflection, which the trimmer cannot see. -->
<linker>
  <assembly fullname="konsul-controller" preserve="all" />
  <assembly fullname="Konsul.Mesh.Formats" preserve="all" />
  <assembly fullname="Konsul.Mesh.Injection" preserve="all" />
  <assembly fullname="Konsul.Mesh.Model" preserve="all" />
  <assembly fullname="YamlDotNet" preserve="all" />
  <assembly fullname="KubernetesClient">
    <type fullname="k8s.Models.*" />
    <type fullname="k8s.KubeConfigModels.*" />
    <!-- Each event of a watch is first read as one of these, to see whether it is an error. -->
    <type fullname="k8s.KubernetesObject" />
    <type fullname="k8s.Watcher*" />
    <type fullname="k8s.WatchEventType" />
    <type fullname="k8s.KubernetesJson*" />
    <type fullname="k8s.KubernetesYaml*" />
  </assembly>
</linker>
