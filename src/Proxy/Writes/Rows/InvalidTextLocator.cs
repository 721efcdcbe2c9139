using System.Text.Unicode;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Finds the field and row of a string that is not valid UTF-8 in an encoded insert or upsert. The protobuf parser rejects such a request
/// without saying where the string is. JavaScript clients send one when a string was cut between the halves of a surrogate pair.
/// </summary>
internal static class InvalidTextLocator
{
    /// <returns>The error message, or null if the values of all rows are valid.</returns>
    public static string? Describe(ByteString request) => Parts(request, InsertRequest.FieldsDataFieldNumber)
        .SelectMany(column => Parts(column, FieldData.StructArraysFieldNumber, StructArrayField.FieldsFieldNumber).Prepend(column))
        .Select(DescribeColumn)
        .FirstOrDefault(message => message is not null);

    private static string? DescribeColumn(ByteString column)
    {
        var index = Parts(column, FieldData.ScalarsFieldNumber).SelectMany(ValidityOfValues).ToList().IndexOf(false);
        if (index < 0)
        {
            return null;
        }

        // Null rows have no value on the wire.
        var valid = Parts(column, FieldData.ValidDataFieldNumber).SelectMany(flags => flags).Index().Where(flag => flag.Item != 0);
        var row = valid.Select(flag => flag.Index).Skip(index).FirstOrDefault(index);
        return $"field '{Parts(column, FieldData.FieldNameFieldNumber).LastOrDefault()?.ToStringUtf8()}', row {row}: "
            + "expected valid UTF-8, found invalid bytes or an unpaired surrogate";
    }

    /// <summary>One flag for each string, or for each array of strings.</summary>
    private static IEnumerable<bool> ValidityOfValues(ByteString scalars) => Strings(scalars).Select(text => Utf8.IsValid(text.Span))
        .Concat(Parts(scalars, ScalarField.ArrayDataFieldNumber, ArrayArray.DataFieldNumber)
            .Select(array => Strings(array).All(text => Utf8.IsValid(text.Span))));

    private static IEnumerable<ByteString> Strings(ByteString scalars) =>
        Parts(scalars, ScalarField.StringDataFieldNumber, StringArray.DataFieldNumber);

    private static IEnumerable<ByteString> Parts(ByteString message, int outer, int inner) =>
        Parts(message, outer).SelectMany(part => Parts(part, inner));

    /// <summary>The length-delimited values of one field of a protobuf message.</summary>
    private static IEnumerable<ByteString> Parts(ByteString message, int number)
    {
        using var input = message.CreateCodedInput();
        while (input.ReadTag() is not 0 and var tag)
        {
            if (tag == WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited))
            {
                yield return input.ReadBytes();
            }
            else
            {
                input.SkipLastField();
            }
        }
    }
}
