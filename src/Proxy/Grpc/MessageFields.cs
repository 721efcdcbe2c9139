using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// Reads the fields that many messages of the API have in common. It uses their generated properties instead of protobuf's descriptors,
/// which are built for the whole API at their first use and would delay the first request after a restart.
/// </summary>
internal static class MessageFields
{
    /// <summary>Null if the message has no such property.</summary>
    [DynamicDependency(nameof(IMessage.Descriptor), typeof(IMessage))]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A message's descriptor keeps its properties.")]
    public static object? Read(IMessage? message, string property) => message?.GetType().GetProperty(property)?.GetValue(message);
}
