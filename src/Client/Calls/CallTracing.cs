using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;

namespace MiniMilvus.Client;

/// <summary>
/// Creates one span per request, covering all its attempts, with the attributes of OpenTelemetry's database conventions. Filters and rows
/// are not recorded because they may contain private data.
/// </summary>
internal sealed class CallTracing(Uri? endpoint, string? database)
{
    private static readonly ActivitySource s_source = new(MilvusClient.ActivitySourceName);

    /// <summary>Returns null if no listener wants the span.</summary>
    public Activity? Start(string operation, object request)
    {
        if (!s_source.HasListeners())
        {
            return null;
        }
        var message = request as IMessage;
        var field = message?.Descriptor.Fields.InDeclarationOrder().FirstOrDefault(f => f.PropertyName == "CollectionName");
        var name = field?.Accessor.GetValue(message) as string;
        var (collection, space) = (name is "" ? null : name, database ?? "default");
        var tags = new ActivityTagsCollection
        {
            ["db.system.name"] = "milvus",
            ["db.operation.name"] = operation,
            ["db.namespace"] = space,
            ["db.collection.name"] = collection,
            ["server.address"] = endpoint?.IdnHost,
            ["server.port"] = endpoint?.Port,
        };
        return s_source.StartActivity($"{operation} {collection ?? space}", ActivityKind.Client, default(ActivityContext), tags);
    }

    /// <summary>
    /// Makes the span the parent of the server's. Otherwise HttpClient would send the id of its own span, which is often not exported.
    /// </summary>
    public static CallOptions Propagate(Activity? span, CallOptions options)
    {
        if (span is null)
        {
            return options;
        }
        Metadata headers = [.. options.Headers ?? []];
        DistributedContextPropagator.Current.Inject(span, headers, (carrier, key, value) => ((Metadata)carrier!).Add(key, value));
        return options.WithHeaders(headers);
    }

    /// <summary>The server's message is left out because it may quote a filter or a value.</summary>
    public static void Fail(Activity? span, string code) =>
        span?.SetStatus(ActivityStatusCode.Error).SetTag("error.type", code).SetTag("db.response.status_code", code);
}
