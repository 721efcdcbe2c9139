using System.Collections.Immutable;
using Google.Protobuf;
using MiniMilvus.Import.Values;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Formats;

/// <summary>Builds a row's dynamic field from its column $meta, and from the columns and folders that match no field.</summary>
internal sealed class DynamicKeys(ImmutableArray<FolderColumn> folders)
{
    private static readonly ByteString s_noKeys = ByteString.CopyFromUtf8("{}");

    private readonly FolderColumn[] _folders = [.. folders.Where(f => f.Target == ImportFields.DynamicKey)];
    private readonly List<(string Name, FileValue? Value)> _keys = [];

    /// <summary>The row's $meta, if it is a JSON object. It is only decoded if there are keys to add to it.</summary>
    private Json? _document;

    /// <param name="value">A null adds no key, because a table has no other way to omit one. A null in JSON is a value.</param>
    public void Add(string name, FileValue? value)
    {
        try
        {
            _keys.Add((name, value is null ? null : Encodable(value)));
        }
        catch (FormatException e)
        {
            throw new FormatException($"{e.Message}; give it a field, cast it, or name it in the option 'skip_columns'", e);
        }
    }

    public void AddAll(FileValue? value)
    {
        if (value is Json { Value.Span: [(byte)'"', ..] } quoted && JsonValues.Decode(quoted) is Text text)
        {
            value = JsonValues.TryParse(text.Value) ?? quoted;
        }

        switch (value)
        {
            case null or Json { IsNull: true }:
                break;
            case Json { Value.Span: [(byte)'{', ..] } json:
                _document = json;
                break;
            case Members members:
                var present = members.Items.Where(m => m.Value is not null || !members.IsStruct);
                _document = new Json(JsonValues.Encode(new Members([.. present])));
                break;
            default:
                throw new FormatException($"expected an object, found {Show(value)}");
        }
    }

    public ByteString EndRow()
    {
        var document = _document;
        _document = null;
        if (_keys.Count == 0 && _folders.Length == 0)
        {
            return document is null ? s_noKeys : ByteString.CopyFrom(document.Value.Span);
        }

        if (document is not null)
        {
            _keys.AddRange(((Members)JsonValues.Decode(document)!).Items);
        }

        foreach (var folder in _folders)
        {
            AddFolder(folder);
        }

        _keys.RemoveAll(key => key.Value is null);
        var encoded = JsonValues.Encode(new Members(_keys));
        _keys.Clear();
        return UnsafeByteOperations.UnsafeWrap(encoded);
    }

    /// <summary>Encodes a value now if that can fail, so that the error names its column.</summary>
    private static FileValue Encodable(FileValue value) => value switch
    {
        Json or Flag or Integer or Formatted or Text { IsJson: false } => value,
        Real real when double.IsFinite(real.Value) => value,
        _ => new Json(JsonValues.Encode(value)),
    };

    private void AddFolder(FolderColumn folder)
    {
        var at = _keys.FindIndex(key => key.Name == folder.Name);
        if (at < 0)
        {
            _keys.Add((folder.Name, folder.Value));
        }
        else
        {
            folder.RequireAgreement(_keys[at].Value);
        }
    }
}
