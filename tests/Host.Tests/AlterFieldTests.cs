using System.Text.Json;

namespace MiniMilvus.Host.Tests;

public sealed class AlterFieldTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Alter = "collections/fields/alter_properties";

    private const string Schema = """
        'schema': {
            'fields': [
                {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                {'fieldName': 'v', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 2}}],
            'structArrayFields': [{'name': 'parts', 'typeParams': {'max_capacity': 1}, 'fields': [
                {'fieldName': 'a', 'dataType': 'Array', 'elementDataType': 'VarChar', 'elementTypeParams': {'max_length': 2}},
                {'fieldName': 'b', 'dataType': 'ArrayOfVector', 'elementDataType': 'FloatVector', 'elementTypeParams': {'dim': 2}}]}]},
        'indexParams': [{'fieldName': 'v', 'indexName': 'v', 'metricType': 'L2'},
            {'fieldName': 'parts[b]', 'indexName': 'b', 'metricType': 'L2'}]
        """;

    [Theory]
    [InlineData("mmap_enabled", "true", "mmap.enabled")]
    [InlineData("warmup", "sync", "warmup")]
    [InlineData("warmup.vectorField", "disable", "warmup.vectorField")]
    public async Task Memory_hint_is_stored_and_does_not_change_the_definition(string key, string value, string stored)
    {
        var name = key.Replace('.', '_');
        await server.PostAsync("collections/create", name, Schema);
        foreach (var field in (string[])["v", "parts", "parts[a]"])
        {
            await server.PostAsync(Alter, name, $"'fieldName': '{field}', 'fieldParams': {{'{key}': '{value}'}}");
        }

        Assert.Equal(value, Parameter((await server.PostAsync("collections/describe", name)).GetProperty("fields")[1], stored));
        await server.PostAsync("collections/create", name, Schema);
        await server.PostAsync("indexes/alter_properties", name, $"'indexName': 'v', 'properties': {{'{stored}': '{value}'}}");
    }

    [Fact]
    public async Task Capacity_of_an_array_of_structs_is_raised_for_all_members()
    {
        const string rows = "'data': [{'id': 1, 'v': [0, 0], 'parts': [{'a': 'x', 'b': [1, 2]}, {'a': 'long', 'b': [3, 4]}]}]";
        await server.PostAsync("collections/create", "raised", Schema);
        await server.PostAsync(Alter, "raised", "'fieldName': 'parts[a]', 'fieldParams': {'max_length': 4}");
        Assert.Contains("max_capacity", (await server.ErrorAsync("entities/insert", "raised", rows)).Message);

        await server.PostAsync(Alter, "raised", "'fieldName': 'parts', 'fieldParams': {'max_capacity': 2, 'field.description': 'new'}");

        await server.PostAsync("entities/insert", "raised", rows);
        var found = await server.PostAsync(
            "entities/query", "raised", "'filter': 'id == 1', 'outputFields': ['parts'], 'consistencyLevel': 'Strong'");
        Assert.Equal("long", found[0].GetProperty("parts")[1].GetProperty("a").GetString());
        var array = (await server.PostAsync("collections/describe", "raised")).GetProperty("structArrayFields")[0];
        Assert.Equal("new", array.GetProperty("description").GetString());
        Assert.Equal(["2", "2"], array.GetProperty("fields").EnumerateArray().Select(member => Parameter(member, "max_capacity")));
    }

    [Theory]
    [InlineData(Alter, "'fieldName': 'parts', 'fieldParams': {'max_capacity': 0}", "at least 1")]
    [InlineData(Alter, "'fieldName': 'parts', 'fieldParams': {'max_capacity': 5000}", "max_capacity 1 to 4096")]
    [InlineData(Alter, "'fieldName': 'parts', 'fieldParams': {'max_length': 9}", "parts[NAME]")]
    [InlineData(Alter, "'fieldName': 'parts[a]', 'fieldParams': {'max_capacity': 2}", "alter 'parts'")]
    [InlineData("indexes/create", "'indexParams': [{'fieldName': 'parts', 'indexName': 'p', 'metricType': 'L2'}]", "parts[a]")]
    public async Task Invalid_change_of_an_array_of_structs_says_what_is_allowed(string route, string members, string advice)
    {
        await server.PostAsync("collections/create", "invalid", Schema);
        Assert.Contains(advice, (await server.ErrorAsync(route, "invalid", members)).Message);
    }

    private static string? Parameter(JsonElement field, string key) =>
        field.GetProperty("params").EnumerateArray().Single(p => p.GetProperty("key").ValueEquals(key)).GetProperty("value").GetString();
}
