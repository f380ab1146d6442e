using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

internal static class DiscoveryChainResponse
{
    public static void Write(Utf8JsonWriter writer, DiscoveryChain chain, IPAddress? virtualAddress, ImmutableArray<string> manualAddresses)
    {
        writer.WriteStartObject();
        writer.WriteString("ServiceName", QualifiedName.NameOf(chain.ServiceName));
        WriteTenancy(writer, chain.ServiceName);
        writer.WriteString("Datacenter", chain.Datacenter);
        writer.WriteNonEmpty("CustomizationHash", chain.CustomizationHash);
        if (chain.IsDefault)
            writer.WriteBoolean("Default", true);
        writer.WriteString("Protocol", chain.Protocol);
        writer.WriteString("StartNode", chain.StartNode);
        writer.WriteStartObject("Nodes");
        foreach (var (key, node) in chain.Nodes)
        {
            writer.WritePropertyName(key);
            Write(writer, node, chain.ServiceName);
        }

        writer.WriteEndObject();
        writer.WriteStartObject("Targets");
        foreach (var (id, target) in chain.Targets)
        {
            writer.WritePropertyName(id);
            Write(writer, target);
        }

        writer.WriteEndObject();
        writer.WriteStrings("AutoVirtualIPs", virtualAddress is null ? [] : [virtualAddress.ToString()]);
        writer.WriteStrings("ManualVirtualIPs", manualAddresses);
        writer.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter writer, ChainNode node, string service)
    {
        writer.WriteStartObject();
        writer.WriteString("Type", node.Type);
        writer.WriteString("Name", node.Name);
        Action writeDetails = node switch
        {
            RouterNode router => () => WriteRoutes(writer, router, service),
            SplitterNode splitter => () => WriteSplits(writer, splitter, service),
            ResolverNode resolver => () => WriteResolver(writer, resolver),
        };
        writeDetails();
        writer.WriteEndObject();
    }

    private static void WriteRoutes(Utf8JsonWriter writer, RouterNode router, string service)
    {
        writer.WritePropertyName("Routes");
        writer.WriteList(router.Routes, (w, route) =>
        {
            w.WriteStartObject();
            w.WritePropertyName("Definition");
            ConfigEntryWriter.WriteReferringPart(w, route.Definition, service);
            w.WriteString("NextNode", route.NextNode);
            w.WriteNonEmpty("MirrorNode", route.MirrorNodes.FirstOrDefault(""));
            if (route.MirrorNodes.Length > 1)
            {
                w.WritePropertyName("MirrorNodes");
                w.WriteList(route.MirrorNodes, (list, mirror) => list.WriteStringValue(mirror));
            }

            w.WriteEndObject();
        });
    }

    private static void WriteSplits(Utf8JsonWriter writer, SplitterNode splitter, string service)
    {
        writer.WritePropertyName("Splits");
        writer.WriteList(splitter.Splits, (w, split) =>
        {
            w.WriteStartObject();
            w.WritePropertyName("Definition");
            ConfigEntryWriter.WriteReferringPart(w, split.Definition, service);
            w.WriteNumber("Weight", split.Weight);
            w.WriteString("NextNode", split.NextNode);
            w.WriteEndObject();
        });
    }

    private static void WriteResolver(Utf8JsonWriter writer, ResolverNode resolver)
    {
        writer.WriteStartObject("Resolver");
        if (resolver.IsDefault)
            writer.WriteBoolean("Default", true);
        writer.WriteDuration("ConnectTimeout", resolver.ConnectTimeout);
        if (resolver.RequestTimeout > TimeSpan.Zero)
            writer.WriteDuration("RequestTimeout", resolver.RequestTimeout);
        writer.WriteString("Target", resolver.Target);
        if (!resolver.FailoverTargets.IsEmpty)
        {
            writer.WriteStartObject("Failover");
            writer.WriteStrings("Targets", resolver.FailoverTargets);
            if (resolver.FailoverPolicy is { } policy)
            {
                writer.WritePropertyName("Policy");
                ConfigEntryWriter.WritePart(writer, policy);
            }

            writer.WriteEndObject();
        }

        writer.WriteEndObject();
        if (resolver.LoadBalancer is { } balancer)
        {
            writer.WritePropertyName("LoadBalancer");
            ConfigEntryWriter.WritePart(writer, balancer);
        }
    }

    private static void Write(Utf8JsonWriter writer, ChainTarget target)
    {
        writer.WriteStartObject();
        writer.WriteString("ID", target.Id);
        writer.WriteString("Service", QualifiedName.NameOf(target.Service));
        writer.WriteNonEmpty("ServiceSubset", target.ServiceSubset);
        WriteTenancy(writer, target.Service);
        if (target.Peer.Length > 0)
            writer.WriteString("Peer", target.Peer);
        else
            writer.WriteString("Datacenter", target.Datacenter);
        writer.WriteStartObject("MeshGateway");
        writer.WriteNonEmpty("Mode", target.MeshGatewayMode);
        writer.WriteEndObject();
        writer.WritePropertyName("Subset");
        ConfigEntryWriter.WritePart(writer, target.Subset);
        writer.WriteDuration("ConnectTimeout", target.ConnectTimeout);
        if (target.IsExternal)
            writer.WriteBoolean("External", true);
        writer.WriteString("SNI", target.Sni);
        writer.WriteString("Name", target.Name);
        writer.WriteEndObject();
    }

    private static void WriteTenancy(Utf8JsonWriter writer, string service)
    {
        writer.WriteString("Namespace", QualifiedName.NamespaceOf(service));
        writer.WriteString("Partition", "default");
    }
}
