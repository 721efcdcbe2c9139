using System.Text.RegularExpressions;
using Google.Protobuf;
using MiniMilvus.Analysis;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Compatibility;

namespace MiniMilvus.Host.Tests.Compatibility;

/// <summary>The compatibility table is complete, and agrees with the source and the documentation.</summary>
public sealed partial class CompatibilityTests(RestServer server) : IClassFixture<RestServer>
{
    private static readonly Lazy<string> s_source = new(() => string.Concat(
        Directory.EnumerateFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories)
            .Where(path => !Path.GetRelativePath(Repository.PathOf("src"), path).Split(Path.DirectorySeparatorChar)
                .Any(folder => folder is "obj" or "Client" or "Compatibility" or "Rest"))
            .Select(File.ReadAllText)));

    [Fact]
    public void Every_request_field_is_classified_once() => Assert.Empty(
        from field in RequestMessages.Fields()
        where RequestMessages.RulesOf(field).Count() != 1
        select $"{field.ContainingType.Name}.{field.Name}");

    [Fact]
    public void Every_classified_field_exists() => Assert.Empty(
        (from rule in CompatibilityTable.Fields
         from scope in rule.Scopes
         where scope != CompatibilityTable.AnyMessage
         from name in rule.Names
         select $"{scope}.{name}").Except(RequestMessages.Fields().Select(field => $"{field.ContainingType.Name}.{field.Name}")));

    [Fact]
    public void Every_parameter_is_classified_once() => Assert.Distinct(
        CompatibilityTable.Parameters.SelectMany(rule => rule.Names.Select(name => $"{rule.Scopes[0]}: {name}")));

    [Fact]
    public void Every_applied_field_is_read_by_the_server() => Assert.Empty(
        from field in RequestMessages.Fields()
        where RequestMessages.RulesOf(field).Any(rule => rule.Treatment == Treatment.Applied)
        where !Regex.IsMatch(s_source.Value, $@"\b{field.PropertyName}\b")
        select $"{field.ContainingType.Name}.{field.Name}");

    [Fact]
    public void Every_applied_parameter_is_read_by_the_server() => Assert.Empty(
        from rule in CompatibilityTable.Parameters
        where rule.Treatment == Treatment.Applied
        from name in rule.Names
        let literal = name.Replace("database.force.deny.", "", StringComparison.Ordinal)
        where !s_source.Value.Contains($"\"{literal}\"", StringComparison.Ordinal)
        select $"{rule.Scopes[0]}: {name}");

    [Fact]
    public void Every_parameter_that_the_server_reads_is_classified()
    {
        var read = ParameterRead().Matches(s_source.Value).Select(match => match.Groups[1].Value).ToHashSet();
        Assert.Contains("radius", read);
        Assert.Empty(read.Except(CompatibilityTable.Parameters.SelectMany(rule => rule.Names)));
    }

    [Fact]
    public void Applied_analyzer_options_are_those_that_the_analyzers_accept()
    {
        var components = AnalyzerComponents.All.ToLookup(component => component.Kind, component => component.Name);
        Assert.Equal(components["tokenizer"].Order(), Applied(CompatibilityTable.Tokenizer).Order());
        Assert.Equal(components["filter"].Order(), Applied(CompatibilityTable.TokenFilter).Order());
        Assert.Empty(AnalyzerComponents.All.SelectMany(component => component.Options).Concat(AnalyzerComponents.MultiAnalyzerOptions)
            .Except(Applied(CompatibilityTable.AnalyzerOption)));

        static IEnumerable<string> Applied(string scope) => CompatibilityTable.Parameters
            .Where(rule => rule.Scopes[0] == scope && rule.Treatment == Treatment.Applied).SelectMany(rule => rule.Names);
    }

    [Fact]
    public async Task Exactly_the_listed_rpcs_are_unimplemented()
    {
        var unimplemented = new List<string>();
        foreach (var rpc in MilvusService.Descriptor.Methods)
        {
            var status = await RequestMessages.CallAsync(server.Invoker, rpc, rpc.InputType.Parser.ParseFrom(ByteString.Empty));
            if (status.Reason == $"{rpc.Name} is not implemented by this server")
            {
                unimplemented.Add(rpc.Name);
            }
        }

        Assert.Equal(CompatibilityTable.UnimplementedRpcs.Order(), unimplemented.Order());
    }

    [Fact]
    public void Documentation_is_generated_from_the_table() =>
        GeneratedPage.AssertCurrent("docs/compatibility.md", CompatibilityPage.Marker, CompatibilityPage.Render());

    [GeneratedRegex("""(?:parameters|given)\.(?:Text|Flag|Integer|Number)\("([^"]+)"[,)]""")]
    private static partial Regex ParameterRead();
}
