using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class AnalyzerTests
{
    [Fact]
    public async Task Texts_are_cut_as_the_analyzer_says_and_tokens_tell_where_they_lie()
    {
        await using var world = new Harness();
        var request = new RunAnalyzerRequest
        {
            AnalyzerParams = """{"type":"english"}""",
            Placeholder = { ByteString.CopyFromUtf8("Für the running foxes"), ByteString.Empty },
            WithDetail = true,
            WithHash = true,
        };
        var answer = await world.Service.RunAnalyzer(request, world.Call());
        Ok(answer.Status);
        Assert.Empty(answer.Results[1].Tokens);
        Assert.Equal(
            [("für", 0L, 4L, 0L), ("run", 9L, 16L, 2L), ("fox", 17L, 22L, 3L)],
            answer.Results[0].Tokens.Select(t => (t.Token, t.StartOffset, t.EndOffset, t.Position)));
        Assert.Equal(3, answer.Results[0].Tokens.Select(t => t.Hash).Distinct().Count());

        request.AnalyzerParams = """{"type":"klingon"}""";
        Refused((await world.Service.RunAnalyzer(request, world.Call())).Status, 3000, ErrorCode.UnexpectedError, "klingon");
    }

    [Fact]
    public async Task New_field_gets_the_latest_version()
    {
        await using var world = new Harness();
        var text = VarChar("created");
        text.TypeParams.Add(Pair("enable_analyzer", "true"));
        Ok(await world.Service.CreateCollection(Create("c", fields: [Int64Key(), Vector(), text]), world.Call()));
        (text.Name, text.Nullable) = ("added", true);
        Ok(await world.Service.AddCollectionField(new() { CollectionName = "c", Schema = text.ToByteString() }, world.Call()));
        foreach (var (collection, field) in new[] { ("c", "created"), ("c", "added"), ("", "") })
        {
            var request = new RunAnalyzerRequest { CollectionName = collection, FieldName = field };
            request.Placeholder.Add(ByteString.CopyFromUtf8("Straße 北京"));
            var answer = await world.Service.RunAnalyzer(request, world.Call());
            Assert.Equal("strasse 北 北京 京", string.Join(' ', answer.Results.Single().Tokens.Select(t => t.Token)));
        }
    }

    [Fact]
    public async Task A_field_has_its_own_analyzer()
    {
        await using var world = new Harness();
        var text = VarChar("text");
        text.TypeParams.Add([Pair("enable_analyzer", "true"), Pair("analyzer_params", """{"tokenizer":"whitespace"}""")]);
        await world.Service.CreateCollection(Create("c", fields: [Int64Key(), Vector(), text]), world.Call());
        var request = new RunAnalyzerRequest
        {
            CollectionName = "c", FieldName = "text", Placeholder = { ByteString.CopyFromUtf8("A red-hot fox") },
        };
        var answer = await world.Service.RunAnalyzer(request, world.Call());
        Assert.Equal(["A", "red-hot", "fox"], answer.Results[0].Tokens.Select(t => t.Token));
        request.FieldName = "id";
        Refused((await world.Service.RunAnalyzer(request, world.Call())).Status, 1700, ErrorCode.UnexpectedError, "'id'");
    }

    [Fact]
    public async Task The_default_resource_group_has_every_loaded_collection()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var groups = await world.Service.ListResourceGroups(new ListResourceGroupsRequest(), world.Call());
        var request = new DescribeResourceGroupRequest { ResourceGroup = Assert.Single(groups.ResourceGroups) };
        var group = (await world.Service.DescribeResourceGroup(request, world.Call())).ResourceGroup;
        Assert.Equal(["c"], group.NumLoadedReplica.Keys);
        request.ResourceGroup = "rg";
        var missing = await world.Service.DescribeResourceGroup(request, world.Call());
        Refused(missing.Status, 300, ErrorCode.UnexpectedError, "resource group not found");
    }
}
