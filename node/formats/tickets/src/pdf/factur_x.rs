//! Makes a PDF a Factur-X invoice: a PDF/A-3 file that contains the invoice's XML, and says so in its metadata.

use pdf_writer::types::{AssociationKind, OutputIntentSubtype};
use pdf_writer::{Date, Filter, Name, Pdf, Ref, Str, TextStr};
use sha2::{Digest as _, Sha256};

use crate::draw::zlib;

const FILE_NAME: &str = "factur-x.xml";
const NAMESPACE: &str = "urn:factur-x:pdfa:CrossIndustryDocument:invoice:1p0#";
/// The name, value and meaning of each property in that namespace.
const PROPERTIES: [[&str; 3]; 4] = [
    ["DocumentFileName", FILE_NAME, "The file that has the XML"],
    ["DocumentType", "INVOICE", "The kind of document"],
    ["Version", "1.0", "The version of Factur-X"],
    ["ConformanceLevel", "EN 16931", "The profile of the XML"],
];

#[derive(Clone)]
pub struct FacturX {
    /// A Cross Industry Invoice in the profile EN 16931.
    pub xml: String,
    /// The date of issue, such as 20270131.
    pub day: u32,
}

/// Whether a PDF has all its fonts. PDF/A requires that, so a file with the viewer's Helvetica does not claim it.
#[derive(Clone, Copy, PartialEq)]
pub enum FontUse {
    Embedded,
    Viewer,
}

/// The objects that the catalogue refers to.
pub struct Embedded {
    file: Ref,
    metadata: Ref,
    profile: Ref,
}

impl FacturX {
    pub(super) fn embed(&self, title: &str, fonts: FontUse, pdf: &mut Pdf, next: &mut Ref) -> Embedded {
        let [stream, file, metadata, profile] = [(); 4].map(|()| next.bump());
        let date =
            Date::new((self.day / 10_000) as u16).month((self.day / 100 % 100) as u8).day((self.day % 100) as u8);
        {
            let compressed = zlib(self.xml.as_bytes());
            let mut embedded = pdf.embedded_file(stream, &compressed);
            embedded.subtype(Name(b"text/xml"));
            embedded.filter(Filter::FlateDecode);
            embedded.params().size(self.xml.len() as i32).modification_date(date);
        }
        pdf.file_spec(file)
            .path(Str(FILE_NAME.as_bytes()))
            .unic_file(TextStr(FILE_NAME))
            .embedded_file_with_unicode(stream)
            .association_kind(AssociationKind::Alternative);
        pdf.metadata(metadata, xmp(title, fonts).as_bytes());
        pdf.icc_profile(profile, &colour_profile()).n(3);
        let id = Sha256::digest(self.xml.as_bytes())[..16].to_vec();
        pdf.set_file_id((id.clone(), id));
        Embedded { file, metadata, profile }
    }
}

impl Embedded {
    pub(super) fn list_in(&self, catalog: &mut pdf_writer::writers::Catalog<'_>) {
        catalog.metadata(self.metadata);
        catalog.names().embedded_files().names().insert(Str(FILE_NAME.as_bytes()), self.file);
        catalog.insert(Name(b"AF")).array().item(self.file);
        catalog
            .output_intents()
            .push()
            .subtype(OutputIntentSubtype::PDFA)
            .output_condition_identifier(TextStr("Custom"))
            .info(TextStr("RGB with gamma 2.2"))
            .dest_output_profile(self.profile);
    }
}

fn xmp(title: &str, fonts: FontUse) -> String {
    let title = title.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let claim = match fonts {
        FontUse::Embedded => "<pdfaid:part>3</pdfaid:part><pdfaid:conformance>B</pdfaid:conformance>",
        FontUse::Viewer => "",
    };
    let values = PROPERTIES.map(|[name, value, _]| format!("<fx:{name}>{value}</fx:{name}>")).concat();
    let declarations = PROPERTIES.map(|[name, _, meaning]| {
        format!(
            "<rdf:li rdf:parseType=\"Resource\"><pdfaProperty:name>{name}</pdfaProperty:name>\
             <pdfaProperty:valueType>Text</pdfaProperty:valueType><pdfaProperty:category>external</pdfaProperty:category>\
             <pdfaProperty:description>{meaning}</pdfaProperty:description></rdf:li>"
        )
    });
    format!(
        "<?xpacket begin=\"\u{feff}\" id=\"W5M0MpCehiHzreSzNTczkc9d\"?>\n\
         <x:xmpmeta xmlns:x=\"adobe:ns:meta/\"><rdf:RDF xmlns:rdf=\"http://www.w3.org/1999/02/22-rdf-syntax-ns#\">\n\
         <rdf:Description rdf:about=\"\" xmlns:pdfaid=\"http://www.aiim.org/pdfa/ns/id/\" \
         xmlns:dc=\"http://purl.org/dc/elements/1.1/\">{claim}\
         <dc:title><rdf:Alt><rdf:li xml:lang=\"x-default\">{title}</rdf:li></rdf:Alt></dc:title></rdf:Description>\n\
         <rdf:Description rdf:about=\"\" xmlns:fx=\"{NAMESPACE}\">{values}</rdf:Description>\n\
         <rdf:Description rdf:about=\"\" xmlns:pdfaExtension=\"http://www.aiim.org/pdfa/ns/extension/\" \
         xmlns:pdfaSchema=\"http://www.aiim.org/pdfa/ns/schema#\" \
         xmlns:pdfaProperty=\"http://www.aiim.org/pdfa/ns/property#\">\
         <pdfaExtension:schemas><rdf:Bag><rdf:li rdf:parseType=\"Resource\">\
         <pdfaSchema:schema>Factur-X PDFA Extension Schema</pdfaSchema:schema>\
         <pdfaSchema:namespaceURI>{NAMESPACE}</pdfaSchema:namespaceURI><pdfaSchema:prefix>fx</pdfaSchema:prefix>\
         <pdfaSchema:property><rdf:Seq>{}</rdf:Seq></pdfaSchema:property>\
         </rdf:li></rdf:Bag></pdfaExtension:schemas></rdf:Description>\n\
         </rdf:RDF></x:xmpmeta>\n<?xpacket end=\"r\"?>",
        declarations.concat()
    )
}

/// Returns the ICC 2.1 profile that PDF/A requires for the page's colours: the primaries of sRGB, with gamma 2.2.
fn colour_profile() -> Vec<u8> {
    const HEADER_BYTES: usize = 128;
    const D50: [u32; 3] = [0xf6d6, 0x1_0000, 0xd32d];
    let numbers = |xyz: [u32; 3]| xyz.map(u32::to_be_bytes).concat();
    let colour = |xyz: [u32; 3]| [b"XYZ \0\0\0\0".as_slice(), &numbers(xyz)].concat();
    let curve = b"curv\0\0\0\0\0\0\0\x01\x02\x33".to_vec();
    let tags: [(&[u8; 4], Vec<u8>); 9] = [
        // The name in ASCII is followed by empty ones in Unicode and in ScriptCode.
        (b"desc", [b"desc\0\0\0\0\0\0\0\x04RGB\0".as_slice(), &[0; 78]].concat()),
        (b"cprt", b"text\0\0\0\0None\0".to_vec()),
        (b"wtpt", colour(D50)),
        (b"rXYZ", colour([0x6fa2, 0x38f5, 0x0390])),
        (b"gXYZ", colour([0x6299, 0xb785, 0x18da])),
        (b"bXYZ", colour([0x24a0, 0x0f84, 0xb6cf])),
        (b"rTRC", curve.clone()),
        (b"gTRC", curve.clone()),
        (b"bTRC", curve),
    ];
    let mut profile = vec![0_u8; HEADER_BYTES];
    // The version, the class, both colour spaces, the date and the signature.
    profile[8..40].copy_from_slice(b"\x02\x10\0\0mntrRGB XYZ \x07\xeb\0\x01\0\x01\0\0\0\0\0\0acsp");
    profile[68..80].copy_from_slice(&numbers(D50));
    profile.extend((tags.len() as u32).to_be_bytes());
    let (start, mut data) = (profile.len() + 12 * tags.len(), Vec::<u8>::new());
    for (name, bytes) in tags {
        profile.extend(name);
        profile.extend([start + data.len(), bytes.len()].map(|it| (it as u32).to_be_bytes()).concat());
        data.extend(bytes);
        data.resize(data.len().next_multiple_of(4), 0);
    }
    profile.extend(data);
    let size = profile.len() as u32;
    profile[..4].copy_from_slice(&size.to_be_bytes());
    profile
}
