using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Tests;

public sealed class LoadFieldsTests
{
    [Theory]
    [InlineData("", false, "rare notes[text]")]
    [InlineData("", true, "rare notes[text] $meta")]
    [InlineData("rare text bm25 clips notes unknown", false, null)]
    [InlineData("bm25 clips[start]", false, "rare text clips[end] notes[text]")]
    [InlineData("text clips notes $meta", true, "rare bm25 $meta")]
    public void Load_skips_the_fields_it_leaves_out_but_never_the_key(string named, bool skipsDynamic, string? expected)
    {
        var skipLoad = ImmutableSortedDictionary<string, string>.Empty.Add("field.skipLoad", "true");
        var clips = new StructArray(new FieldId(200), "clips", "", skipLoad.Clear());
        var schema = new CollectionSchema
        {
            Name = "c",
            Fields =
            [
                Field(100, "id") with { IsPrimaryKey = true, TypeParams = skipLoad },
                Field(101, "rare") with { TypeParams = skipLoad },
                Field(102, "text"),
                Field(103, "bm25") with { Function = new TextFunction("f", "", "text") },
                Field(104, "clips[start]") with { Struct = clips },
                Field(105, "clips[end]") with { Struct = clips },
                Field(106, "notes[text]") with { Struct = new StructArray(new FieldId(201), "notes", "", skipLoad) },
                Field(107, "$meta") with { IsDynamic = true },
            ],
        };
        var collection = new CollectionRecord
        {
            Id = default, Database = "default", Name = "c", Schema = schema, State = DdlState.Created, Channels = [], Partitions = [],
            CreatedAt = default, UpdatedAt = default,
        };

        var skipped = LoadFields.Skipped(collection, new LoadCollection("default", "c")
        {
            Fields = [.. named.Split(' ', StringSplitOptions.RemoveEmptyEntries)],
            SkipsDynamicField = skipsDynamic,
        });

        Assert.Equal(expected?.Split(' '), skipped?.Select(id => schema.Find(id)!.Name));
    }

    private static FieldSchema Field(long id, string name) => new() { Id = new FieldId(id), Name = name, Type = DataType.VarChar };
}
