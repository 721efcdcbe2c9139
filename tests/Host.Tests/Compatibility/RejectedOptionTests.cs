using Google.Protobuf;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Proxy.Compatibility;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Host.Tests.Compatibility;

/// <summary>Everything that the compatibility table calls rejected turns a request that succeeds into one that fails.</summary>
public sealed class RejectedOptionTests(RestServer server) : IClassFixture<RestServer>
{
    private static int s_names;

    public static TheoryData<string> Messages => ScopesOf(CompatibilityTable.Fields);

    public static TheoryData<string> ParameterKinds => ScopesOf(CompatibilityTable.Parameters);

    [Theory, MemberData(nameof(Messages))]
    [Trait("Speed", "Slow")]
    public async Task Rejected_field_fails_the_request(string message)
    {
        var requests = await new SampleRequests(NewName()).LoadedAsync(server);
        foreach (var field in RejectedIn(CompatibilityTable.Fields, message))
        {
            var status = await SendAsync(requests, message, part => RequestMessages.Set(part, field));
            Assert.True(status.Code is 1100 or 3000, $"{field}: {status}");
        }

        Succeeded(await SendAsync(requests, message, _ => { }));
    }

    [Theory, MemberData(nameof(ParameterKinds))]
    public async Task Rejected_parameter_fails_the_request_and_is_named(string kind)
    {
        var requests = await new SampleRequests(NewName()).LoadedAsync(server);
        foreach (var name in RejectedIn(CompatibilityTable.Parameters, kind))
        {
            var status = await SendAsync(requests, kind, name);
            Assert.True(status.Code is 1100 or 3000 && status.Reason.Contains(name, StringComparison.Ordinal), $"{name}: {status}");
        }

        Succeeded(await SendAsync(requests, kind, name: null));
    }

    private static TheoryData<string> ScopesOf(IEnumerable<CompatibilityRule> rules) =>
        [.. rules.Where(rule => rule.Treatment == Treatment.Rejected).SelectMany(rule => rule.Scopes).Distinct()];

    private static IEnumerable<string> RejectedIn(IEnumerable<CompatibilityRule> rules, string scope) =>
        rules.Where(rule => rule.Treatment == Treatment.Rejected && rule.Scopes.Contains(scope)).SelectMany(rule => rule.Names);

    private static string NewName() => $"c{Interlocked.Increment(ref s_names)}";

    /// <summary>Sends a valid request that contains a message of this type, after changing that message.</summary>
    private Task<Status> SendAsync(SampleRequests requests, string message, Action<IMessage> change)
    {
        var field = new FieldSchema { Name = NewName(), DataType = DataType.Int64, Nullable = true, DefaultValue = new() { LongData = 1 } };
        var schema = Schema();
        schema.Fields.Add(field);
        var alter = new AlterCollectionSchemaRequest { CollectionName = requests.Collection, Action = new() { AddRequest = new() } };
        alter.Action.AddRequest.FieldInfos.Add(new AlterCollectionSchemaRequest.Types.FieldInfo { FieldSchema = field });
        var (insert, search, query) = (requests.Insert(1), requests.Search(), requests.Query());
        switch (message)
        {
            case "CollectionSchema" or "FieldSchema" or "ValueField":
                change(message == "CollectionSchema" ? schema : message == "FieldSchema" ? field : field.DefaultValue);
                return CallAsync(new SampleRequests(NewName()).Create(schema));
            case "Action" or "AddRequest" or "FieldInfo":
                change(message == "Action" ? alter.Action
                    : message == "AddRequest" ? alter.Action.AddRequest : alter.Action.AddRequest.FieldInfos[0]);
                return CallAsync(alter);
            case "ScalarField":
                change(insert.FieldsData[0].Scalars);
                return CallAsync(insert);
            case "RestoreSnapshotRequest":
                var restore = new RestoreSnapshotRequest { CollectionName = requests.Collection, TargetCollectionName = NewName() };
                restore.Base = new() { Properties = { ["minimilvus.at"] = "now" } };
                change(restore);
                return CallAsync(restore);
            case "IDs":
                Succeeded(server.Grpc.Insert(insert).Status);
                change(search.Ids = new IDs { IntId = new() { Data = { 1 } } });
                return CallAsync(search);
            case "TemplateValue":
                query.Expr = "id == {x}";
                change(query.ExprTemplateValues["x"] = new TemplateValue { Int64Val = 1 });
                return CallAsync(query);
            default:
                var request = ((IMessage[])[insert, search, query, requests.Upsert(1), requests.Delete(1), requests.HybridSearch(),
                    new PrewarmRequest { CollectionName = requests.Collection },
                    new ManualCompactionRequest { CollectionName = requests.Collection }, Import(requests)])
                    .Single(r => r.Descriptor.Name == message);
                change(request);
                return CallAsync(request);
        }
    }

    /// <summary>Sends a valid request that takes this kind of parameter, with the named one added.</summary>
    private Task<Status> SendAsync(SampleRequests requests, string kind, string? name)
    {
        return kind switch
        {
            CompatibilityTable.CollectionProperty => With(new SampleRequests(NewName()).Create(), r => r.Properties),
            CompatibilityTable.DatabaseProperty => With(new CreateDatabaseRequest { DbName = NewName() }, r => r.Properties),
            CompatibilityTable.IndexType => With(requests.Index(), r => r.ExtraParams, key: "index_type", value: name),
            CompatibilityTable.AnalyzerOption => Analyze($$"""{"tokenizer": "standard", "{{name ?? "filter"}}": []}"""),
            CompatibilityTable.Tokenizer => Analyze($$"""{"tokenizer": "{{name ?? "standard"}}"}"""),
            CompatibilityTable.TokenFilter => Analyze($$"""{"tokenizer": "standard", "filter": ["{{name ?? "lowercase"}}"]}"""),
            CompatibilityTable.SearchParameter => With(requests.Search(), r => r.SearchParams),
            CompatibilityTable.RankParameter => With(requests.HybridSearch(), r => r.RankParams),
            CompatibilityTable.QueryParameter => With(requests.Query(), r => r.QueryParams),
            CompatibilityTable.ImportOption => With(Import(requests), r => r.Options),
            _ => throw new ArgumentException($"no sample request for {kind}"),
        };

        Task<Status> Analyze(string json) =>
            CallAsync(new RunAnalyzerRequest { AnalyzerParams = json, Placeholder = { ByteString.Empty } });

        Task<Status> With<T>(T request, Func<T, RepeatedField<KeyValuePair>> list, string? key = null, string? value = "id")
            where T : IMessage
        {
            list(request).AddRange(name is null ? [] : [Pair(key ?? name, value!)]);
            return CallAsync(request);
        }
    }

    private static ImportRequest Import(SampleRequests requests) => new() { CollectionName = requests.Collection, Files = { "rows.json" } };

    private Task<Status> CallAsync(IMessage request) =>
        RequestMessages.CallAsync(server.Invoker, MilvusService.Descriptor.Methods.Single(m => m.InputType == request.Descriptor), request);
}
